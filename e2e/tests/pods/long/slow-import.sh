# With stock timers, a node waits for an import of images at its start that takes longer than the watchdog's two minutes.
#
# Tier: long
# Areas: pods, node
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
containerd=
trap 'kill -CONT $containerd 2>/dev/null || true; net_finish' EXIT
NET_OPTIONS=()
net_begin 1
mkdir -p rootfs "$(net_dir 1)/images"
head -c 300M /dev/urandom >rootfs/data
image_pack "$(net_dir 1)/images/large.tar" katena.local/large:1 rootfs sh
runtime=$(net_dir 1)/containerd
is_importing() { [ -n "$(find "$runtime" -path '*content*' -size +1M)" ]; }

net_spawn_member 1
wait_for 120 is_importing
containerd=$(<"$runtime/containerd.pid")
kill -STOP "$containerd"
sleep 150
check_no_match "imported" node1.log
kill -CONT "$containerd"
wait_for 180 grep "imported .*large.tar" node1.log
wait_for 180 nk 1 wait --for=condition=Ready node/node1
check_no_match "has made no progress" node1.log
