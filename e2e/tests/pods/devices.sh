# A device plugin's devices are a resource of the node, and no two containers get the same, also after a restart.
#
# Tier: full
# Areas: pods
# Tools: grpc
# Variants: agent
plugin=(/usr/bin/python3 -Bu "$ROOT/e2e/fakes/device_plugin.py" "$DATA_DIR/kubelet")
counts() { k get nodes -o 'jsonpath={.items[0].status.capacity.test\.io/thing} {.items[0].status.allocatable.test\.io/thing}'; }
plugin_start() {
    "${plugin[@]}" test.io/thing >>prepared &
    pid=$!
    wait_equal 60 '3 2' counts
}
container() { # NAME DEVICES THEN
    echo "[{name: $1, image: 'katena.local/busybox:1', command: [sh, -c, 'trap exit TERM; [ -c /dev/thing ] && echo \$GIVEN; $3'], resources: {limits: {test.io/thing: $2}}}]"
}
pod() { # NAME THEN [INIT]
    k create -f - <<<"---
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {restartPolicy: Never, initContainers: ${3:-[]}, containers: $(container c 1 "$2")}}"
}
wait_for 60 node_started
check_fails 'the ResourceName "cpu" is invalid' "${plugin[@]}" cpu
trap 'kill $pid' EXIT
plugin_start
pod first true "$(container init 2 true)"
wait_equal 60 b k logs first -c c
pod stays 'sleep 1000 & wait'
wait_equal 60 b k logs stays
check_equal "$(/usr/bin/python3 -B "$ROOT/e2e/fakes/pod_resources.py" "$DATA_DIR/kubelet" "$NS" stays)" 'b a b'

node_configure
check_equal "$(counts)" '0 0'
kill $pid
plugin_start
pod last true
wait_equal 60 a k logs last
check_equal "$(xargs <prepared)" 'ab b b a'
k delete pods --all
trap - EXIT
kill $pid
wait_equal 60 '0 0' counts
rm "$DATA_DIR/devices.json"
node_configure

# Without a plugin, what is written into the capacity is allocatable until it is taken back.
advertise() { k patch "$(k get nodes -o name)" --subresource status -p "status: {capacity: {test.io/thing: $1}}"; }
advertise 4
wait_equal 60 '4 4' counts
advertise null
wait_equal 60 ' ' counts
