# One of three servers is out of service, and the other two are shut down one after the other. The first of them and the repaired one
# start before the last. They are a quorum, but wait for it, so its writes stay.
#
# Tier: long
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
witness() { "$KATENA" partition status --data-dir "$(net_dir "$1")" -o json | jq -r .witnessAddress; }
program() { nk "$1" --as robot --as-group katena:programs --as-group system:masters "${@:2}"; }
lock() { program "$1" create configmap lock --from-literal "holder=node$1"; }
for i in 1 2 3; do net_node_start "$i"; done
for i in 1 2 3; do
    wait_equal 120 3 net_acting "$i"
    wait_equal 60 10.99.0.254 witness "$i"
done
net_end 3 KILL
wait_equal 60 2 net_acting 2
nk 2 create -f - <<<'{apiVersion: v1, kind: Node, metadata: {name: node3}, spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}}'
net_end 2 TERM
wait_for 60 lock 1
net_end 1 TERM

for i in 2 3; do net_node_start "$i"; done
wait_for 60 grep -q "has to wait for the servers that ran last" node3.log
for i in 2 3; do check_fails "is not in the majority" lock "$i"; done
net_node_start 1
for i in 1 2 3; do
    wait_equal 120 3 net_acting "$i"
    wait_equal 60 node1 program "$i" get configmap lock -o 'jsonpath={.data.holder}'
done
