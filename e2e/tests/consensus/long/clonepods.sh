# A clone starts no pod beside the running node, and ends those that it has started while apart. The node's own go on.
#
# Tier: long
# Areas: consensus, pods
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 3
for i in 1 2; do
    mkdir -p "$(net_dir "$i")/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
    net_node_start "$i"
done
wait_equal 120 2 net_acting 1
ended() { ! net_alive "$1"; }
containers() { pgrep -fx "sleep 9865" || true; }
running() { containers | wc -l; }
nk 1 run app --image=katena.local/busybox:1 --overrides='{"spec": {"nodeName": "node2"}}' --command -- sleep 9865
wait_equal 120 1 running
net_end 2 TERM
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
cp -a "$(net_dir 2)" image
net_node_start 2
wait_equal 120 1 running
original=$(containers)

echo "beside the original"
cp -a image "$(net_dir 3)"
net_spawn 3 --node-name node2
wait_for 120 ended 3
check_contains "$(cat node3.log)" "has the identity of node node2"
check_output_lacks "kubelet:" cat node3.log
check_equal "$(containers)" "$original"

echo "apart from it"
rm -rf --one-file-system "$(net_dir 3)"
cp -a image "$(net_dir 3)"
net_cut "1 2"
net_spawn 3 --node-name node2
wait_equal 120 2 running
net_heal
wait_for 120 ended 3
check_equal "$(containers)" "$original"
check_equal "$(nk 1 get node node2 -o 'jsonpath={.status.addresses[0].address}')" 10.99.0.2
nk 1 wait --for=condition=Ready pod/app node/node2 --timeout=120s
check_equal "$(net_acting 1)" 2
