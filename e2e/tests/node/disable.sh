# disable-scheduler and disable-kube-proxy of k3s, and soft eviction thresholds.
#
# Tier: full
# Areas: node
trap members_finish EXIT
pod() { echo "{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {automountServiceAccountToken: false, containers: [{name: c,
    image: 'katena.local/busybox:1', command: [sh, -c, '${2:-sleep 1000}']}]}}"; echo ---; }

echo "pods are scheduled while any node has a scheduler"
member_start 1 --disable-scheduler
member_join 2 1 --disable-scheduler
wait_for 60 mk 1 get serviceaccount default
wait_equal 60 '{"member-1":"true","member-2":"true"}' mk 1 -n kube-system get configmap katena-scheduler-disabled -o 'jsonpath={.data}'
considered() { mk 1 get pods -o json | jq '[.items[].status.conditions[]? | select(.type == "PodScheduled")] | length'; }
for i in $(seq 12); do pod "p$i"; done | mk 1 create -f - >/dev/null
member_end 2 TERM
check_equal "$(considered)" 0
member_start 2
wait_equal 60 12 considered
members_finish
trap node_configure EXIT

echo "Services get no rules, and the cluster DNS stays"
pod web 'trap "sleep 3; exit 0" TERM; httpd -p 80; sleep 1000 & wait' | k create -f -
k create service clusterip none --tcp 80
address=$(k get service none -o 'jsonpath={.spec.clusterIP}')
rules() { nft list ruleset | grep -cF -e "$address " -e 10.143.0.0/16 || true; }
wait_equal 60 3 rules
node_configure 'disable-kube-proxy: true'
wait_equal 60 0 rules
k wait --for condition=Ready --timeout 60s pod/web
wait_contains 60 "$address" k exec web -- nslookup -type=a "none.$NS.svc.cluster.local"

echo "a soft threshold evicts after its grace period, and lets the pod terminate"
node_configure 'kubelet-arg: [eviction-soft=memory.available<1Ei, eviction-soft-grace-period=memory.available=1h]'
wait_equal 60 3 rules
k wait --for condition=MemoryPressure --timeout 60s node --all
check_equal "$(k get pod web -o 'jsonpath={.status.phase}')" Running
node_configure 'kubelet-arg: [eviction-soft=memory.available<1Ei, eviction-soft-grace-period=memory.available=1s, eviction-max-pod-grace-period=30]'
wait_equal 60 'Evicted 0' k get pod web -o 'jsonpath={.status.reason} {.status.containerStatuses[0].state.terminated.exitCode}'
k delete pod web
trap - EXIT
node_configure
wait_equal 60 '' k get nodes -o 'jsonpath={.items[*].spec.taints[*].key}'
