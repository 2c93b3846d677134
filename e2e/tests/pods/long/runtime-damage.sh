# The node recovers from damage to its container runtime.
#
# Tier: long
# Areas: pods
# Tools: runtime
. "$ROOT/e2e/lib/runtime.sh"
runtime_lay_out "$TEST_DIR/bundled" "$KATENA"
KATENA=$TEST_DIR/bundled/bin/katena
runtime_restart_node
k create secret generic word --from-literal word=secret
start() {
    runtime_pod "$@" | k create -f -
    k wait --for condition=Ready "pod/$1" --timeout 90s
}
containerd_pid() { cat "$DATA_DIR/containerd/containerd.pid"; }
images() {
    "$(dirname "$(readlink "/proc/$(containerd_pid)/exe")")/ctr" --address "$DATA_DIR/containerd/containerd.sock" \
        --namespace k8s.io images "$@"
}

echo "the sandbox image is built again"
# shellcheck disable=SC2046 # its name and its ID
images rm --sync $(images ls | awk -v digest="$(images ls | awk '/pause:1/ { print $3 }')" '$3 == digest { print $1 }')
check_output_lacks pause images ls
start first

echo "a new pod does not wait for a shim that hangs"
shim=$(runtime_shim first)
kill -STOP "$shim"
start second
kill -CONT "$shim"
start third
check_equal "$(runtime_shim third)" "$(runtime_shim second)"
check_output_lacks FailedCreatePodSandBox k get events

DATABASE=$DATA_DIR/containerd/root/io.containerd.metadata.v1.bolt/meta.db
# lose_database [COMMAND...]: the command runs while katena and containerd are stopped.
lose_database() {
    node_end TERM
    end_processes TERM "$(containerd_pid)"
    rm "$DATABASE"
    "$@"
    node_start
}
addresses() { find "$DATA_DIR/cni/networks" -name '[0-9]*' | wc -l; }

echo "after the loss of containerd's database, nothing is left of the earlier pods"
k delete pod second
before=$(runtime_process first)
shims="$(runtime_shim first) $(runtime_shim third)"
earlier="$shims $(pgrep -P "${shims/ /,}")"
lose_database
runtime_check_replaced first "$before" 1
wait_equal 90 "1 true" k get pod third -o 'jsonpath={..restartCount} {..ready}'
for pid in $earlier; do ! pid_running "$pid" || violated "process $pid of a lost pod still runs"; done
check_equal "$(addresses)" 2

echo "also while katena runs; a host port leads to the new container"
k delete pod third
k run web --image katena.local/busybox:1 --dry-run=client -o json -- sh -c 'trap exit TERM; httpd -p 80 -h /etc; sleep 86400 & wait' |
    jq '.spec.containers[0].ports = [{containerPort: 80, hostPort: 8080}]' | k create -f -
k wait --for condition=Ready pod/web --timeout 90s
url=http://$(k get pod web -o 'jsonpath={.status.hostIP}'):8080/hostname
wait_equal 60 web curl -sm 2 --noproxy '*' "$url"
before=$(runtime_process first)
shim=$(runtime_shim first)
rm "$DATABASE"
kill -KILL "$(containerd_pid)"
runtime_check_replaced first "$before" 2
! pid_running "$shim" || violated "the shim of lost pods still runs"
wait_equal 90 "1 true" k get pod web -o 'jsonpath={..restartCount} {..ready}'
wait_equal 60 web curl -sm 2 --noproxy '*' "$url"
k delete pod web

echo "a lost container is also killed if its shim is gone"
before=$(runtime_process first)
lose_database kill -KILL "$(runtime_shim first)"
runtime_check_replaced first "$before" 3

echo "a container is not killed because the status of another pod names it"
# Without limits, its cgroup is directly below the one that all nodes share.
runtime_pod named | grep -v resources: | k create -f -
runtime_await_pods
before=$(runtime_process named)
id=$(k get pod named -o 'jsonpath={.status.containerStatuses[0].containerID}')
k run other --image katena.local/absent:1 --image-pull-policy Never
wait_contains 90 ErrImageNeverPull k get pod other
k patch pod other --subresource status --type json \
    --patch "[{\"op\": \"add\", \"path\": \"/status/containerStatuses/0/containerID\", \"value\": \"$id\"}]"
wait_contains 90 ContainerStatusUnknown k get pod other -o json
check_equal "$(runtime_process named)" "$before"
