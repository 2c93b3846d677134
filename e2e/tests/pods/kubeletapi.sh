# What monitoring and log shippers need of a node: port 10250, its metrics, and the logs below /var/log.
#
# Tier: full
# Areas: pods
. "$ROOT/e2e/lib/netns.sh"
mkdir log
trap 'net_finish; umount -l log/pods 2>/dev/null || true' EXIT
NET_OPTIONS=()
net_begin 1
net_node_prepare 1
config=$TEST_DIR/config.yaml
touch "$config"
logged() { grep -c "$1" "$TEST_DIR/node1.log"; }
reload() {
    local before
    before=$(logged "server: ready")
    printf '%s\n' "$@" >"$config"
    kill -USR2 "$(net_pid 1)"
    wait_equal 120 $((before + 1)) logged "server: ready"
}

echo "a taken port is a warning"
net_enter 1
"${ENTER[@]}" python3 -c 'import socket, signal; s = socket.create_server(("", 10250)); signal.pause()' &
other=$!
listener() { in_net 1 ss -Hltne 'sport = :10250' | grep -o 'ino:[0-9]*'; }
wait_for 60 listener
KATENA_CONFIG=$config net_node_start 1
wait_equal 120 1 logged "server: ready"
check_equal "$(logged 'kubelet API is served only at port 6443.*python3')" 1
kill $other
wait $other || true

nk 1 create -f - <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, "echo early; head -c 8388608 /dev/zero >/memory/file; httpd -h /etc; while :; do :; done"]
    resources: {limits: {cpu: 50m, memory: 64Mi}}
    readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}
    livenessProbe: {tcpSocket: {port: 81}, periodSeconds: 1, failureThreshold: 1000, initialDelaySeconds: 1}
    volumeMounts: [{name: data, mountPath: /data}, {name: memory, mountPath: /memory}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: memory, emptyDir: {medium: Memory}}]
YAML
nk 1 wait --for=condition=Ready pod/web --timeout=120s
reload "host-log-dir: $TEST_DIR/log"

echo "authentication and authorization"
for account in metrics proxy; do
    nk 1 create serviceaccount $account
    nk 1 create clusterrole $account --verb=get --resource=nodes/$account --resource-name=node1
    nk 1 create clusterrolebinding $account --clusterrole=$account --serviceaccount=default:$account
done
nk 1 create serviceaccount admin
nk 1 create clusterrolebinding admin --clusterrole=cluster-admin --serviceaccount=default:admin
declare -A tokens=([wrong]=wrong)
for account in metrics proxy admin; do tokens[$account]=$(nk 1 create token $account); done
# ask ACCOUNT PATH [CURL OPTION...]
ask() { curl -s -m 60 --cacert "$(net_dir 1)/pki/ca.crt" ${1:+-H "Authorization: Bearer ${tokens[$1]}"} "${@:3}" "https://10.99.0.1:10250$2"; }
status() { ask "$@" -o /dev/null -w '%{http_code}'; }
for path in /metrics /healthz /version /katena/v1/ca /ui/; do check_equal "$(status "" $path) $(status wrong $path)" "401 401"; done
for path in /metrics{,/cadvisor,/probes,/resource,/slis,/scheduler,/dns}; do check_equal "$(status metrics "$path") $(status proxy "$path")" "200 403"; done
for path in /pods /healthz /runningpods/; do check_equal "$(status metrics $path) $(status proxy $path)" "403 200"; done
for path in /stats/summary /logs/; do check_equal "$(status metrics $path) $(status admin $path)" "403 200"; done
for path in /api/v1/secrets /katena/v1/nodes /configz; do check_equal "$(status admin $path)" 404; done
check_equal "$(status admin /metrics -X POST)" 405
check_equal "$(ask proxy /pods | jq -r '.kind, .items[].metadata.name' | xargs)" "PodList web"

echo "logs, also of a container that ran before they were published"
nk 1 create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: shipper}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, "echo late; sleep 999"]
    volumeMounts: [{name: log, mountPath: $TEST_DIR/log, readOnly: true}]
  volumes: [{name: log, hostPath: {path: $TEST_DIR/log}}]
---
apiVersion: v1
kind: Pod
metadata: {name: thrice}
spec:
  restartPolicy: OnFailure
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'echo >>/runs/count; [ \$(wc -l </runs/count) = 3 ]']
    volumeMounts: [{name: runs, mountPath: /runs}]
  volumes: [{name: runs, emptyDir: {}}]
YAML
wait_contains 120 late nk 1 logs shipper
id=$(nk 1 get pod web -o 'jsonpath={.status.containerStatuses[0].containerID}')
id=${id#*//}
shipped() { nk 1 exec shipper -- sh -c "cd $TEST_DIR/log && cat $1" | cut -d' ' -f4 | xargs; }
check_equal "$(shipped "containers/web_default_c-$id.log containers/shipper_default_c-*.log")" "early late"
check_equal "$(shipped 'pods/default_web_*/c/0.log pods/default_shipper_*/c/0.log')" "early late"
check_fails "Read-only" nk 1 exec shipper -- touch "$TEST_DIR/log/pods/file"
nk 1 wait --for=jsonpath='{.status.phase}'=Succeeded pod/thrice --timeout=120s
check_equal "$(readlink log/containers/thrice_* | sed 's,.*/,,' | sort | xargs)" "1.log 2.log"
nk 1 delete pod thrice
linked() { find log/containers -type l | sed 's,.*/,,; s/_.*//' | sort | xargs; }
wait_equal 60 "shipper web" linked

echo "metrics"
# has PATH SERIES CONDITION: exactly one series matches the pattern, and its value v meets the condition.
has() { ask metrics "$1" | grep -E "^$2" | awk "{v = \$NF; print} END {exit !(NR == 1 && $3)}"; }
web="container=\"c\",id=\"[^\"]*$id\",image=\"katena.local/busybox:1\",name=\"$id\",namespace=\"default\",pod=\"web\""
has /metrics/cadvisor "container_cpu_usage_seconds_total.$web,cpu=\"total\"" "v > 0 && v < $SECONDS * 0.05 + 1"
wait_for 60 has /metrics/cadvisor "container_cpu_cfs_throttled_periods_total.$web" 'v > 0'
has /metrics/cadvisor 'container_cpu_cfs_periods_total' 'v > 0'
has /metrics/cadvisor "container_memory_working_set_bytes.$web" 'v >= 8388608 && v < 67108864'
has /metrics/cadvisor "container_spec_memory_limit_bytes.$web" 'v == 67108864'
has /metrics/cadvisor 'container_network_receive_packets_total.container="",.*pod="web",interface="eth0"' 'v > 0'
has /metrics/cadvisor machine_cpu_cores "v == $(getconf _NPROCESSORS_ONLN)"
wait_for 60 has /metrics/probes 'prober_probe_total.*pod="web",probe_type="Readiness".*result="successful"' 'v > 0'
wait_for 60 has /metrics/probes 'prober_probe_total.*pod="web",probe_type="Liveness".*result="failed"' 'v > 0'
has /metrics 'kubelet_node_name.node="node1"' 'v == 1'
has /metrics kubelet_running_pods 'v == 2'
has /metrics 'kubelet_running_containers.container_state="running"' 'v == 2'
has /metrics kubelet_pod_start_duration_seconds_count 'v == 2'
has /metrics 'kubelet_runtime_operations_total.operation_type="start_container"' 'v == 4'
has /metrics 'volume_manager_total_volumes.plugin_name="katena.io/claim",state="actual' 'v == 1'
wait_for 60 has /metrics 'kubelet_volume_stats_capacity_bytes.namespace="default",persistentvolumeclaim="data"' 'v > 0'
has /metrics 'rest_client_requests_total.code="200",host="in-process",method="GET"' 'v > 0'
has /metrics 'kubernetes_build_info.*git_version="v1' 'v == 1'
has /metrics/scheduler 'scheduler_schedule_attempts_total.*result="scheduled"' 'v == 2'
has /metrics/scheduler 'scheduler_pending_pods.queue="unschedulable"' 'v == 0'
has /metrics/scheduler 'rest_client_request_duration_seconds_count.*verb="POST"' 'v >= 2'
nk 1 exec shipper -- nslookup -type=SRV _https._tcp.kubernetes.default.svc.cluster.local # the node's self-test asks for A
has /metrics/dns 'coredns_dns_requests_total.*proto="udp".*type="SRV"' 'v == 1'
check_output_lacks apiserver_ ask metrics /metrics
for pair in metrics:kubelet_running_pods metrics:apiserver_request_total metrics/cadvisor:container_memory_rss \
    metrics:workqueue_adds_total metrics:scheduler_pending_pods metrics/probes:prober_probe_total; do
    nk 1 get --raw "/api/v1/nodes/node1/proxy/${pair%:*}" | grep -c "^${pair#*:}"
done

echo "a reload keeps the socket"
socket=$(listener)
reload "host-log-dir: $TEST_DIR/log"
check_equal "$(listener) $(status metrics /metrics)" "$socket 200"
check_equal "$(grep -c " $TEST_DIR/log/pods " /proc/mounts)" 1
check_equal "$(linked)" "shipper web"
reload "host-log-dir: $TEST_DIR/log" "kubelet-port: 0"
check_no_output in_net 1 ss -Hltn 'sport = :10250'

echo "the cleanup leaves the links of others"
ln -s "$TEST_DIR/log/pods/foreign/c/0.log" log/containers/foreign.log
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
check_equal "$(find log -mindepth 1 | paste -sd " ")" "log/containers log/containers/foreign.log"
