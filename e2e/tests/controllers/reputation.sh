# Scores of nodes, the scheduler's preference, and the recommendations of katena capacity. These Nodes have no kubelets;
# long/scores.sh has real Jobs, breaches and partitions.
#
# Tier: full
# Areas: controllers
# Variants: tsan
trap members_finish EXIT
member_start 1
for i in 2 3; do member_join $i 1; done
listed() { mkatena "$1" node list -o json | jq -c "[.items | sort_by(.name)[] | $2]"; }
wait_equal 60 '[true,true,true]' listed 1 .acting
mkatena 1 upgrade finish
check_output_lacks SCORE mkatena 1 node list
check_output_lacks reputation thread_names "$(member_pid 1)"

mk 1 create -f - <<<'---
{apiVersion: katena.io/v1alpha1, kind: Reputation, metadata: {name: default}, spec: {intervalSeconds: 1}}'
wait_equal 60 '[true,true,true]' listed 2 '.reputation.reachableSeconds > 0'
member_end 3 KILL
wait_equal 60 '[false,false,true]' listed 2 '.reputation | .score < 500 and (.reachable | not)'
mk 1 wait reputation/default --for condition=NodesReachable=False
mkatena 1 node list | tee list
check_contains "$(grep member-1 list)" 'up 0.0h, down 0.0h, jobs 0.0, breaches 0.0'
mk 1 create clusterrolebinding tenant --clusterrole admin --user tenant
check_fails Forbidden mk 1 --as tenant delete reputation default
check_fails no mk 1 --as system:node:member-3 --as-group system:nodes auth can-i update reputations --subresource status

echo "member-2 gets a long record, and has the smaller Node"
mk 1 patch reputation default --subresource status --type json -p '[{"op": "add", "path": "/status/nodes/1/reachableSeconds", "value": 3000000}]'
wait_equal 60 '[false,true,false]' listed 1 '.reputation.score > 800'
for i in 1 2; do
    mk 1 create -f - <<<"---
{apiVersion: v1, kind: Node, metadata: {name: member-$i, labels: {kubernetes.io/hostname: member-$i}},
 status: {allocatable: {cpu: $((12 - 2 * i)), memory: $((12 - 2 * i))Gi, pods: 9}, conditions: [{type: Ready, status: 'True'}]}}"
done
wait_equal 60 '' mk 1 get nodes -o 'jsonpath={..taints[*]}'
spec='{containers: [{name: c, image: none, resources: {requests: {cpu: 1, memory: 1Gi}}}], terminationGracePeriodSeconds: 0}'
printf '%s\n' --- "{apiVersion: v1, kind: Pod, metadata: {name: one}, spec: $spec}" >pod.yaml
check_scheduled() {
    check_equal "$(mkatena 1 capacity -f pod.yaml -o json | jq -r '.cases[0].pods[0].node')" "$1"
    mk 1 create -f pod.yaml
    wait_equal 60 "$1" mk 1 get pod one -o 'jsonpath={.spec.nodeName}'
    mk 1 delete pod one
}
check_scheduled member-1
check_contains "$(mkatena 1 capacity -f pod.yaml)" 'Pod default/one runs best on member-2.'
mk 1 patch reputation default --type merge -p 'spec: {scheduling: Prefer, intervalSeconds: 3600}'
check_scheduled member-2

echo "a high price outweighs the score"
mk 1 create -f - <<<'---
{apiVersion: katena.io/v1alpha1, kind: PriceList, metadata: {name: default}, spec: {cpuHour: 1000000, gibHour: 100000, storageGibHour: 1000,
 nodes: [{selector: {matchLabels: {kubernetes.io/hostname: member-2}}, cpuHour: 3000000}]}}'
echo "---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: late}, provisioner: rancher.io/local-path, volumeBindingMode: WaitForFirstConsumer}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 2, selector: {matchLabels: {app: db}},
 template: {metadata: {labels: {app: db}}, spec: $spec},
 volumeClaimTemplates: [{metadata: {name: v}, spec: {storageClassName: late, accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}}]}}" >db.yaml
mkatena 1 capacity -f db.yaml | tee advice
check_contains "$(cat advice)" 'Total: 4.210000 credits an hour, 3031.20 in 30 days.'
check_equal "$(mkatena 1 capacity -f db.yaml -o json | jq -c '[.recommendations[].nodes[] | .node, .microcreditsPerHour]')" '["member-1",1105000,"member-2",3105000]'

echo "an owner's own node is free, and claims cost what their volumes do"
mk 1 label namespace/default node/member-2 katena.io/owner=farm
echo "---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: large}, spec: {storageClassName: late, accessModes: [ReadWriteOnce],
 capacity: {storage: 100Gi}, hostPath: {path: /none}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: spare}, spec: {storageClassName: '', accessModes: [ReadWriteOnce],
 resources: {requests: {storage: 20Gi}}}}" >>db.yaml
mkatena 1 capacity -f db.yaml | tee advice
check_contains "$(cat advice)" 'runs best on member-2.'
check_contains "$(cat advice)" 'Total: 4.325000 credits'
check_contains "$(cat advice)" 'Of that, 1.225000 credits'

echo "undo brings the scores back"
mk 1 delete reputation default
check_scheduled member-1
mkatena 1 undo reputation/default --yes
wait_equal 60 '[false,true,false]' listed 1 '.reputation.score > 800'

echo "a connected server is down while its Node is not ready"
mk 1 patch reputation default --type merge -p 'spec: {intervalSeconds: 1}'
mk 1 patch node member-2 --subresource status -p '{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}'
wait_equal 60 '[true,false,false]' listed 1 .reputation.reachable
