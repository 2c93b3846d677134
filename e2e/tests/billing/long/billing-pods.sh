# Billing with containers: a resize, a volume that grows, a breached objective, the losing side of a partition, and a dead node.
#
# Tier: long
# Areas: billing
. "$ROOT/e2e/lib/billing.sh"
. "$ROOT/e2e/lib/netns.sh"
# shellcheck disable=SC2034 # netns.sh's
NET_OPTIONS=(--disable ingress --node-monitor-grace-period 5s)
trap net_finish EXIT
net_begin 3
net_cluster_start
on() { "$KATENA" "${@:2}" --kubeconfig "$(net_config "$1")"; }
# start NAMESPACE: a pod on node3, through that node.
start() {
    pod_on node3 web | nk 3 -n "$1" create -f -
    nk 3 -n "$1" wait --for=condition=Ready pod/web --timeout=120s
}
# metered NAMESPACE LEAST MOST: its pod-seconds.
metered() { holds "(.rows[0].podHours // 0) * 0.0036 | . >= $2 and . <= $3" on 1 usage -n "$1"; }
passed() { [ $SECONDS -ge "$1" ]; }

wait_for 60 on 1 upgrade finish
nk 1 label nodes --all katena.io/owner=host
for name in steady brief late data; do nk 1 create namespace $name; done
nk 1 label namespace steady brief late data katena.io/owner=tenant
price_list 5s | nk 1 create -f -
for name in host tenant; do account $name 1000 | nk 1 create -f -; done
wait_for 60 nk 3 -n data get serviceaccount default

echo "a resize, and a volume that grows"
nk 1 -n data create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}'
pod_on node1 web | sed 's/containers:/volumes: [{name: v, persistentVolumeClaim: {claimName: data}}], &/' | nk 1 -n data create -f -
nk 1 -n data wait --for=condition=Ready pod/web --timeout=120s
has_size() { holds ".rows[0] | [.cpuHours * 10 / .podHours, .storageGibHours / .podHours | round] == [$1, $1]" on 1 usage -n data --from 2s; }
wait_for 60 has_size 1
nk 1 -n data patch pod web --subresource resize -p '{"spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": "200m"}}}]}}'
nk 1 -n data patch pvc data -p '{"spec": {"resources": {"requests": {"storage": "2Gi"}}}}'
wait_for 60 has_size 2
holds '.rows | map(.owner) == ["host", "tenant"]' on 1 usage -n data --by owner

echo "a breach: nothing listens on the port, and a quarter of the pod's price is credited"
nk 1 -n data label pod web app=web
nk 1 -n data expose pod web --port 80
nk 1 -n data create rolebinding ann --clusterrole=admin --user=ann
echo '{apiVersion: katena.io/v1alpha1, kind: ServiceObjective, metadata: {name: web},
    spec: {service: web, availability: 99%, everySeconds: 5, credit: "180"}}' >objective.yaml
check_fails spec.credit nk 1 -n data --as ann create -f objective.yaml
nk 1 -n data create -f objective.yaml
wait_for 120 holds '.rows[0] | .refunded > 0 and .refunded * 4 == .charged' on 1 usage -n data --from 3s
wait_for 60 holds '.status.refunded > 0' nk 1 get account tenant
nk 1 -n data delete -f objective.yaml

echo "a partition"
steady_before=$SECONDS
start steady
steady_after=$SECONDS
wait_for 60 net_agree
net_cut "1 2" 3
nk 1 -n steady wait --for=condition=Ready=False pod/web --timeout=120s
before=$SECONDS
start brief
start late
after=$SECONDS
wait_for 60 passed $((after + 20))
nk 3 -n brief delete pod web
brief_most=$((SECONDS - before + 2))
wait_for 60 passed $((SECONDS + 15))
on 1 usage -o json >during.json
net_heal
wait_for 120 metered brief 19 $brief_most
is_whole() { metered "$1" $((SECONDS - $3 - 10)) $((SECONDS - $2 + 2)); }
wait_for 60 is_whole late $before $after
wait_for 60 is_whole steady $steady_before $steady_after
wait_for 60 on 3 usage --verify during.json
on 3 usage

echo "a dead node"
net_end 3 KILL
wait_for 120 holds '.rows | map(.namespace) == ["data"]' on 1 usage --from 3s
nk 1 delete pricelist default
wait_for 60 holds '.items[-1].closed' nk 1 get statements
wait_for 60 on 1 usage --verify
paid=$(on 1 usage --by owner -o json | jq '.rows[0].earned')
holds ".items | map(.status.balance - .spec.funds) == [$paid, -$paid]" nk 1 get accounts
