# A kubelet that runs out of memory at one pod, at each start, quarantines it and works on. Kills alone quarantine nothing.
#
# Tier: full
# Areas: node, pods
events() { k get events --field-selector reason=Quarantined -o 'jsonpath={.items[*].message}'; }
quarantined() { k get --raw '/metrics?troubles=true' | sed -n 's/^katena_troubles{reason="Quarantined"} //p'; }
pod() { # NAME FILES: with so many files of 1 MB
    jq -n --arg name "$1" --argjson files "$2" '{apiVersion: "v1", kind: "Pod", metadata: {name: $name}, spec: {
        terminationGracePeriodSeconds: 0, volumes: [{name: "v", configMap: {name: "large", items: [range($files) | {key: "k", path: "f\(.)"}]}}],
        containers: [{name: "c", image: "katena.local/busybox:1", command: ["sleep", "999"], volumeMounts: [{name: "v", mountPath: "/v"}]}]}}' |
        k create -f -
}
# start_with KIB: each process of the node may have so much data. Small stacks keep the number of threads from mattering.
start_with() {
    (ulimit -S -s 512 -d "$1" && node_exec) >>"$E2E_DIR/katena.log" 2>&1 &
    echo $! >"$E2E_DIR/pid"
}
child() { pgrep -P "$(node_pid)" -x "katena-$1"; }
# Each control plane inherits the limit that is meant for the kubelet.
spare_control_plane() {
    while sleep 0.01; do prlimit --pid "$(child control)" --data=unlimited 2>/dev/null || true; done
}
restore() { node_end TERM || true; node_start; }
trap restore EXIT
expect_crashes

wait_for 60 node_started
head -c 1000000 /dev/zero | tr '\0' x >large
k create configmap large --from-file k=large
pod innocent 1
k wait --for condition=Ready pod/innocent --timeout 120s
for _ in 1 2 3; do
    node_end KILL
    start_with unlimited
    wait_for 60 k get --raw /readyz
    wait_for 60 k exec innocent -- true
done
check_equal "$(quarantined)" 0

echo "with 40 MiB to spare, a pod with 60 MB of files"
limit=$(($(awk '/^VmData/ {print $2}' "/proc/$(child kubelet)/status") + 40 * 1024))
pod greedy 60
k wait --for condition=Ready pod/greedy --timeout 120s
node_end KILL
start_with $limit
spare_control_plane &
sparing=$!
wait_for 120 grep -q "pods $NS/greedy is in quarantine" "$E2E_DIR/katena.log"
kill $sparing
for pid in $(processes_of "$(node_pid)"); do prlimit --pid "$pid" --data=unlimited || true; done
wait_contains 120 "kubectl delete pods greedy -n $NS" events
wait_equal 60 1 quarantined
pod later 1
k wait --for condition=Ready pod/later --timeout 120s

k delete pod greedy --timeout 120s
check_equal "$(quarantined)" 0
[ ! -e "$DATA_DIR/quarantine.json" ]
k delete pods innocent later
trap - EXIT
restore
