# Scale to zero with Helm, rollouts, autoscalers, claims, alerts and the dashboard, and connections that race with it.
#
# Tier: long
# Areas: sleep
# Tools: chromium
. "$ROOT/e2e/lib/zero.sh"
. "$ROOT/e2e/lib/page.sh"
wait_for 60 node_started
who_install "$DATA_DIR"
create() { "$@" | k create -f -; }
findings() { "$KATENA" diagnose -n "$NS" -o json "$@" | jq -c .findings; }

echo "what cannot work is refused"
check_fails "[katena.io/idle-mode]: Unsupported value" create workload bad '.metadata.annotations["katena.io/idle-mode"] = "Disk"'
check_fails "[katena.io/idle-mode]: Forbidden" create workload bad '.metadata.annotations["katena.io/idle-mode"] = "Memory" | .spec.template.spec.hostPID = true'
check_fails "spec.template.metadata.annotations" create workload bad '.spec.template.metadata.annotations = .metadata.annotations | del(.metadata.annotations)'
create workload db '.kind = "StatefulSet" | .spec += {replicas: 2, serviceName: "peers", persistentVolumeClaimRetentionPolicy: {whenScaled: "Delete"},
    volumeClaimTemplates: [{metadata: {name: "data"}, spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1Mi"}}}}]} |
    .spec.template.spec.containers[0].volumeMounts = [{name: "data", mountPath: "/data"}]'
create service peers db '.spec.clusterIP = "None"'
wait_equal 60 Refused sleep_reason sts/db
wait_equal 120 1 problems CannotSleep

echo "a sleeping release is healthy"
mkdir -p chart/templates
echo '{"apiVersion": "v2", "name": "web", "version": "1.0.0"}' >chart/Chart.yaml
service web web '.spec.type = "LoadBalancer" | .spec.ports[0].port = 8088' >chart/templates/service.yaml
workload web '.spec.template.metadata.labels.version = "v{{ .Values.version }}"' >chart/templates/web.yaml
upgrade() { "$HELM" upgrade --install web chart -n "$NS" --wait --timeout 120s --set "version=$1" >/dev/null; }
upgrade 1
k create pdb web --selector app=web --min-available 1
falls_asleep deploy/web
k autoscale deployment web --max 3
wait_contains 60 "target is asleep" k get hpa web -o 'jsonpath={.status.conditions}'
upgrade 1
k rollout status deploy/web --timeout 60s
check_no_output pods_of web
check_equal "$(findings deploy/web) $(findings service/web) $(findings hpa/web)" "[] [] []"
browse asleep

echo "a new template is rolled out, and falls asleep"
upgrade 2
falls_asleep deploy/web
check_equal "$(k get rs -l version=v2 -o 'jsonpath={.items[0].status.readyReplicas}')" 1
exec 3<>/dev/tcp/192.0.2.1/8088
check_equal "$(pods_of web .metadata.labels.version)" v2

echo "connections write nothing"
k delete hpa web
k rollout status deploy/web
versions() { k get deploy/web service/web -o 'jsonpath={.items[*].metadata.resourceVersion}'; }
before=$(versions)
check_equal "$(hundred 192.0.2.1:8088)" 100
check_equal "$(versions)" "$before"
exec 3>&-

echo "a StatefulSet keeps its claims"
k rollout status sts/db --timeout 120s
k exec db-1 -- sh -c 'echo row >/data/rows'
create service db db
falls_asleep sts/db
k rollout status sts/db --timeout 60s
exec 3<>"/dev/tcp/$(cluster_ip db)/80"
wait_equal 120 row k exec db-1 -- cat /data/rows
exec 3>&-
falls_asleep sts/db
k scale sts/db --replicas 1
wait_contains 60 db-0 pods_of db
falls_asleep sts/db
k annotate sts/db katena.io/idle-after-
wait_equal 60 Running pods_of db .status.phase
wait_equal 60 "" k get sts/db service/db -o 'jsonpath={.items[*].status.conditions[*].type}'

echo "no connection is lost while it falls asleep"
mkfifo reasons
"$KUBECTL" -n "$NS" get deploy/web --watch-only -o 'jsonpath={.status.conditions[?(@.type=="Asleep")].reason}{"\n"}' >reasons &
watch=$!
exec 4<reasons
fetch 192.0.2.1:8088
for state in FallingAsleep Idle; do
    for delay in 0 0 0.01 0.02 0.05 0.1; do
        timeout 120 grep -qx "$state" <&4
        sleep "$delay"
        fetch 192.0.2.1:8088
    done
done
kill "$watch"

echo "a pod that does not get ready is diagnosed, and its connections wait within bounds"
k create configmap settings
k patch deploy web -p '{"spec": {"template": {"spec": {"containers": [{"name": "c", "envFrom": [{"configMapRef": {"name": "settings"}}]}]}}}}'
k rollout status deploy/web --timeout 120s
falls_asleep deploy/web
k delete configmap settings
python3 -c '
import contextlib, socket
for port in range(20000, 21500):
    with contextlib.suppress(OSError), socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as client:
        client.bind(("", port))
        client.connect_ex(("192.0.2.1", 8088))'
# shellcheck disable=SC2016 # awk's
queued() { awk '{print $3}' /proc/net/netfilter/nfnetlink_queue; }
wait_equal 60 1024 queued
check_fails "(28)" fetch -m 2 192.0.2.1:8088
wait_contains 120 settings eval 'findings service/web || true'
k create configmap settings
fetch 192.0.2.1:8088
wait_equal 60 0 queued

echo "with no replicas, connections are refused"
k scale deploy/web --replicas 0
wait_contains 60 "(7)" eval "fetch -m 2 $(cluster_ip web):8088 || true"
