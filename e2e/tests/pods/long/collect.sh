# On a full disk, images that nobody uses go. Those of the node's archives stay, however short their names are there.
#
# Tier: long
# Areas: pods
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
dir=$(net_dir 1)
trap 'net_finish; umount "$dir"' EXIT
NET_OPTIONS=()
net_begin 1
mkdir "$dir" rootfs
mount -t tmpfs -o size=200m none "$dir"
mkdir "$dir/images"
image_pack "$dir/images/short.tar" short:1 rootfs /short
image_pack "$dir/images/whole.tar" katena.local/whole:1 rootfs /whole
image_pack spare.tar katena.local/spare:1 rootfs /spare
net_node_start 1
wait_for 120 grep -q "server: ready" node1.log
images() { ctr -a "$dir/containerd/containerd.sock" -n k8s.io images "$@"; }
ours() { images ls -q | grep -E 'short|spare|whole' | sort | xargs; }
images import spare.tar
check_equal "$(ours)" "docker.io/library/short:1 katena.local/spare:1 katena.local/whole:1"

fallocate -l "$(($(df --output=avail -m "$dir" | tail -1) - 8))M" "$dir/ballast"
wait_for 120 grep -q "removed the unused image katena.local/spare:1" node1.log
nk 1 wait --for=condition=DiskPressure node/node1 --timeout=120s # told when all that can go has gone
check_equal "$(ours)" "docker.io/library/short:1 katena.local/whole:1"
