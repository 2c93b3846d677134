# Scale to zero with Services that lead to several containers or workloads, or that change.
#
# Tier: long
# Areas: sleep
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/zero.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
who_install "$(net_dir 1)" "$(net_dir 2)"
net_node_start 1
k() { nk 1 "$@"; }
wait_for 60 k get serviceaccount default
{
    service web web '.spec.type = "NodePort" | .spec.ports |= [.[0] + {nodePort: 30080}, {name: "metrics", port: 9090}]'
    workload web '.spec.template.spec |= (.terminationGracePeriodSeconds = 1 | .containers |= [
        .[0] + {command: ["sh", "-c", "timeout 1 httpd -fp 127.0.0.1:8080; exec who-server 5000"]},
        .[0] + {name: "metrics", command: ["httpd", "-fp", "9090"], ports: [{containerPort: 9090}]}])'
    service shared any '.spec += {type: "NodePort", selector: {shared: "yes"}} | .spec.ports[0].nodePort = 30090'
    workload stable '.spec.template.metadata.labels.shared = "yes" | del(.metadata.annotations)'
    workload canary '.spec.template.metadata.labels.shared = "yes" | .metadata.annotations["katena.io/idle-after"] = "8s"'
} | k create -f -
idle_time_passes() { fetch 10.99.0.1:30090 && falls_asleep deploy/canary; }

echo "neither another container nor a loopback listener makes the pod ready"
falls_asleep deploy/web
exec 3<>/dev/tcp/10.99.0.1/30080
answer=$(ask_on 3)

echo "a connection counts after its port has changed"
idle_time_passes
k patch service web -p '{"spec": {"ports": [{"port": 80, "nodePort": 30081}]}}'
idle_time_passes
check_equal "$(ask_on 3)" "${answer:?}"

echo "a Service that selects a label outside the template keeps it awake"
k label pods -l app=web role=primary
service primary web '.spec.selector.role = "primary"' | k create -f -
exec 3>&-
wait_equal 120 UntrackedService sleep_reason deploy/web

echo "a rollback does not bring the annotation back"
k annotate deploy web katena.io/idle-after-
wait_equal 60 "" k get rs -l app=web -o 'jsonpath={.items[*].metadata.annotations.katena\.io/idle-after}'

echo "a workload that cannot wake does not block the other pods of its Service"
k label namespace default katena.io/partition-policy=Strict
net_node_start 2
wait_for 120 k wait --for=condition=Ready node/node2
idle_time_passes
net_end 2 KILL
wait_contains 120 "reaches 1 of 2" eval 'k label --overwrite service web a=b 2>&1 || true'
fetch 10.99.0.1:30090
check_equal "$(sleep_reason deploy/canary)" Idle
