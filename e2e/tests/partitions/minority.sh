# What users see of a node without a quorum: warnings, Leases, and a namespace under Strict (docs/concepts/partitions.md).
#
# Tier: ci
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
net_node_start 1 --default-not-ready-toleration-seconds 0 --kube-apiserver-arg default-unreachable-toleration-seconds=42
for i in 2 3; do net_node_start $i; done
wait_equal 60 3 net_acting 1

# hold NODE LEASE HOLDER
hold() {
    nk "$1" patch lease "$2" --type=merge -p "{\"spec\": {\"holderIdentity\": \"$3\", \"renewTime\": \"$(date -u +%FT%T.%6NZ)\"}}"
}
metric() { nk "$1" get --raw /metrics | awk -v name="$2" '$1 == name {print $2}'; }
is_final() { [ "$(metric 3 katena_chain_final_height)" = "$(metric 1 katena_chain_head_height)" ]; }
blocks_of_renewal() {
    local before
    before=$(metric 3 katena_chain_head_height) && hold 3 pinned old >/dev/null && echo $(($(metric 3 katena_chain_head_height) - before))
}

check_equal "$(nk 1 run p --image none --dry-run=server -o 'jsonpath={.spec.tolerations[*].tolerationSeconds}')" "0 42"
check_fails "takes a number of seconds" "$KATENA" server --data-dir never --control-plane-only --default-unreachable-toleration-seconds 5m
nk 1 create -f - <<'YAML'
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: bank, labels: {katena.io/partition-policy: Strict}}}
- {apiVersion: v1, kind: Node, metadata: {name: node1}}
- {apiVersion: v1, kind: Node, metadata: {name: node2}}
- {apiVersion: v1, kind: Node, metadata: {name: node3, annotations: {katena.io/autonomous: "true"}}}
- {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: plain}, spec: {holderIdentity: old, leaseDurationSeconds: 600}}
- {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: pinned}, spec: {holderIdentity: old, leaseDurationSeconds: 600}}
YAML
wait_for 60 is_final
wait_equal 60 0 blocks_of_renewal
wait_for 60 is_final

echo "a renewal fails even before the partition is noticed"
net_cut "1 2" 3
check_fails "majority" hold 3 plain old
wait_equal 60 0 metric 3 katena_partition_quorum
check_fails "lets only the majority renew" hold 3 plain old
wait_equal 60 2 net_acting 1
check_equal "$(hold 1 plain new 2>&1)" "lease.coordination.k8s.io/plain patched"
hold 3 pinned old
check_fails "held through the autonomous node node3" hold 1 pinned new

echo "users are warned"
check_contains "$(nk 3 create configmap c 2>&1)" "Warning: node3 reaches 1 of 3 nodes and has no quorum"
check_contains "$(nk 3 get --raw '/readyz?verbose')" "warn: node3 reaches 1 of 3 nodes and has no quorum. Under the partition policy Safe"
check_contains "$(nk 3 get --raw '/katena/v1/ui/partition?namespace=bank')" "Strict, writes are refused here"
check_output_lacks quorum nk 1 get --raw '/readyz?verbose'

echo "Strict refuses writes until the others are declared out of service"
check_fails "Strict accepts writes only on the majority" nk 3 -n bank create configmap c
nk 3 taint node node1 node2 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
nk 3 -n bank create configmap c

net_heal
wait_for 60 nk 1 -n bank get configmap c
wait_equal 60 new nk 3 get lease plain -o 'jsonpath={.spec.holderIdentity}'
