# What the tests of container runtimes share. Sourced, not run.
. "$ROOT/e2e/lib/portable.sh"

# runtime_restart_node: the node goes on with the KATENA, the PATH and the configuration that are now set.
runtime_restart_node() {
    wait_for 60 node_started
    node_end TERM
    node_start
    wait_for 60 node_started
}

# runtime_pod NAME [MEMBERS OF ITS SPEC]: a manifest. The pod logs "started", and has a variable from a Secret.
runtime_pod() {
    cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  terminationGracePeriodSeconds: 1
  ${2:-}
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'trap exit TERM; echo started; sleep 86400 & wait', workload-$1]
    env: [{name: WORD, valueFrom: {secretKeyRef: {name: word, key: word}}}]
    resources: {limits: {memory: 32Mi}}
YAML
}

runtime_await_pods() { k wait --for condition=Ready pod --all --timeout 180s; }
runtime_process() { pgrep -f "^sh -c .* workload-$1\$"; }
runtime_shim() { ps -o ppid= -p "$(runtime_process "$1")" | xargs; }

# runtime_check_pod NAME: logs, exec, and metrics from its cgroup.
runtime_check_pod() {
    wait_equal 60 started k logs "$1"
    # shellcheck disable=SC2016 # of the pod's shell
    check_equal "$(echo input | k exec -i "$1" -- sh -c 'echo $(cat) $WORD' 2>&1)" "input secret"
    wait_for 120 runtime_has_metrics "$1"
}

runtime_has_metrics() {
    k get --raw "/api/v1/nodes/$(k get pod "$1" -o 'jsonpath={.spec.nodeName}')/proxy/metrics/cadvisor" |
        grep "^container_memory_working_set_bytes{container=\"c\".*pod=\"$1\"} [1-9]"
}

# runtime_check_replaced NAME PROCESS RESTARTS: its container runs again, and the earlier process has ended before.
runtime_check_replaced() {
    wait_equal 180 "$3 true" k get pod "$1" -o 'jsonpath={..restartCount} {..ready}'
    ! pid_running "$2" || violated "the container of $1 runs twice"
}

# runtime_check_shim_death NAME: of a pod that has not restarted yet.
runtime_check_shim_death() {
    local process
    process=$(runtime_process "$1")
    kill -KILL "$(runtime_shim "$1")"
    runtime_check_replaced "$1" "$process" 1
    runtime_check_pod "$1"
}

# runtime_check_upgrade DIRECTORIES VERSION: to the containerd in those, under a running pod.
runtime_check_upgrade() {
    local before
    k create secret generic word --from-literal word=secret
    runtime_pod old | k create -f -
    runtime_await_pods
    runtime_check_shim_death old
    before=$(runtime_process old)

    PATH=$1:$PATH runtime_restart_node
    wait_contains 60 "containerd://$2" k get nodes -o 'jsonpath={..containerRuntimeVersion}'
    runtime_pod new | k create -f -
    runtime_await_pods
    runtime_check_shim_death new
    runtime_check_pod old
    check_equal "$(runtime_process old)" "$before"
    k delete pods --all --timeout 120s
}
