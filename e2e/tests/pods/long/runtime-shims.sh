# With the runtime of the portable archive, pods share shims.
#
# Tier: long
# Areas: pods
# Tools: runtime
# Variants: agent
. "$ROOT/e2e/lib/runtime.sh"
runtime_lay_out "$TEST_DIR/bundled" "$KATENA"
KATENA=$TEST_DIR/bundled/bin/katena
runtime_restart_node
k create secret generic word --from-literal word=secret
start() {
    for name; do runtime_pod "$name"; done | k create -f -
    runtime_await_pods
}
group_sizes() { ps -o ppid= -p "$(runtime_process '.*' | paste -sd,)" | sort | uniq -c | awk '{ print $1 }' | sort -n | xargs; }
shims() { ps -eo comm= | awk '/^containerd-shim/ { n++ } END { print n + 0 }'; }
check_contains "$(tr '\0' ' ' <"/proc/$(<"$DATA_DIR/containerd/containerd.pid")/environ")" " GOGC=50 "

echo "a shim outlives the pod that it was started for"
start first
start second
shim=$(runtime_shim first)
k delete pod first
start third
check_equal "$(runtime_shim second) $(runtime_shim third)" "$shim $shim"
runtime_check_pod third

echo "groups are filled up to ten pods, also after a restart of katena and containerd"
before=$(runtime_process '(second|third)')
GOMAXPROCS=3 runtime_restart_node
start p{1..11}
check_equal "$(group_sizes)" "3 10"
check_equal "$(runtime_process '(second|third)')" "$before"

echo "the death of a shim restarts its pods, and no others"
declare -A process shim_of
for name in second third p{1..11}; do process[$name]=$(runtime_process "$name") shim_of[$name]=$(runtime_shim "$name"); done
kill -KILL "$shim"
for name in "${!process[@]}"; do
    [ "${shim_of[$name]}" != "$shim" ] || runtime_check_replaced "$name" "${process[$name]}" 1
done
for name in "${!process[@]}"; do
    [ "${shim_of[$name]}" = "$shim" ] || check_equal "$(runtime_process "$name")" "${process[$name]}"
done
k delete pods --all --timeout 120s
wait_equal 60 0 shims

echo "also while katena is stopped"
start alone
before=$(runtime_process alone)
node_end TERM
kill -KILL "$(runtime_shim alone)"
GOMAXPROCS=3 node_start
runtime_check_replaced alone "$before" 1
k delete pod alone

echo "pods that start while the last one of a group ends do not fail"
k create job short --image katena.local/busybox:1 --dry-run=client -o json -- true |
    jq '.spec += {completions: 16, parallelism: 2, backoffLimit: 0}' | k create -f -
k wait --for condition=Complete job/short --timeout 300s
check_output_lacks FailedCreatePodSandBox k get events
wait_equal 60 0 shims
check_output_lacks "$DATA_DIR/containerd/state/io.containerd.runtime" cat /proc/self/mounts
