# Agents 3 and 4 hold replicas of a volume of server 2, as far as they are allowed to. Server 1 has no storage until the end.
#
# Tier: long
# Areas: agents, volumes
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/kept.sh"
net_begin 4
for i in 1 2; do net_give_busybox $i; done
net_node_start 1 --disable storage
net_node_start 2
wait_equal 120 2 net_acting 1
kept_class
kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_equal 120 2 runs_on 1
for i in 3 4; do net_agent_start $i; done
pv=$(nk 1 get pvc data-db-0 -o 'jsonpath={.spec.volumeName}')
nk 1 annotate pv "$pv" --overwrite kept.katena.io/copies=1

allow() { nk 1 label node "node$1" katena.io/allow-replicas=true; }
withdraw() { nk 1 label node "node$1" katena.io/allow-replicas-; }
listed() { nk 1 get pv "$pv" -o json | jq -r '.metadata.annotations["katena.io/copies"] | fromjson | .on | '"${1:-keys[]}"; }
kept_reason() { nk 1 get pvc data-db-0 -o 'jsonpath={.status.conditions[?(@.type=="Kept")].reason}'; }
replicas() { "$KATENA" agent replicas --data-dir "$(net_dir "$1")" "${@:2}"; }
has_nothing() { ! compgen -G "$(net_dir "$1")/*/volume-*"; }
SUMS="sha256sum rows noise; stat -c %u rows"
# add_rows: sets $sums to what the volume has afterwards.
add_rows() { sums=$(in_db 1 "cd /data; seq 5000 >>rows; head -c 3000000 /dev/urandom >noise; $SUMS"); }
sums_on() { rm -rf files && replicas "$1" "$pv" files >/dev/null && (cd files/data && sh -c "$SUMS"); }
# as_stopped I: sends the requests on the standard input with the credentials of a stopped agent.
as_stopped() { python3 "$ROOT/e2e/clients/agent_client.py" "$(net_dir "$1")" 10.99.0.1; }
# fetch_as I NODE SERVICE: requests the index of node 3's copy by its true digest.
fetch_as() {
    listed .node3.id | jq -Rc --arg node "$2" --arg service "$3" --arg shelf "volume-$pv" 'split("-") |
        {op: "rpc", $node, $service, stream: true, question: {$shelf, agent: "node3", blobs: {(.[0]): {size: (.[1] | tonumber)}}}}' |
        as_stopped "$1"
}

echo "only an allowed agent gets a replica"
add_rows
wait_equal 60 NoCopy kept_reason
has_nothing 3
allow 3
wait_equal 60 Copied kept_reason
check_equal "$(listed)" node3
check_equal "$(sums_on 3)" "$sums"
check_contains "$(replicas 3)" data-db-0
check_fails "exists" replicas 3 "$pv" files
check_fails "has no replica" replicas 4 "$pv" none
has_nothing 4

echo "another agent can neither allow itself nor fetch it"
net_end 4 TERM
check_contains "$(jq -nc '{op: "api", verb: "patch", patch: "merge", version: "v1", resource: "nodes", name: "node4",
    body: {metadata: {labels: {"katena.io/allow-replicas": "true"}}}}' | as_stopped 4)" "modify the label"
check_contains "$(fetch_as 4 node2 blobs)" "may not"
allow 4
wait_contains 30 "not being replicated to agent node4" fetch_as 4 node2 blobs
check_contains "$(fetch_as 4 node3 blobs)" "not being replicated to agent node4"
check_contains "$(fetch_as 4 node2 volume-agent-blobs)" "may not"
wait_contains 30 '"held":{}' fetch_as 4 node2 volume-agent-check
net_agent_spawn 4

echo "withdrawing the permission moves the replica, without waiting for the next copy"
nk 1 annotate pv "$pv" --overwrite kept.katena.io/every=1h
wait_for 60 nk 2 get --raw /api/v1/nodes/node4/proxy/healthz
withdraw 3
wait_equal 60 node4 listed
check_equal "$(sums_on 4)" "$sums"
wait_for 60 has_nothing 3
check_contains "$("$KATENA" node exposure node3 --data-dir "$(net_dir 1)")" "allowed to hold replicas"
nk 1 annotate pv "$pv" --overwrite kept.katena.io/every=2s

echo "also while the agent is off, and no other node can take it"
net_end 4 TERM
withdraw 4
wait_equal 60 0 listed length
wait_equal 60 NoCopy kept_reason
wait_for 60 told 1 "ReplicaWithdrawn.*Copies left: 0"
net_agent_spawn 4
wait_for 60 has_nothing 4

echo "a replica that an agent has lost is sent again"
allow 3
wait_equal 60 node3 listed
net_end 3 TERM
rm -r "$(net_dir 3)/blobs/volume-$pv"
net_agent_spawn 3
wait_equal 60 "$sums" sums_on 3

echo "the primary is lost, and only the agent has the data"
add_rows
wait_equal 60 "$sums" sums_on 3
wait_equal 60 "$(replicas 3 -o json | jq -r '.items[0].id')" listed .node3.id
net_end 2 KILL
net_end 1 TERM
check_equal "$(sums_on 3)" "$sums"
net_node_start 1
withdraw 3 # the last replica stays until the volume has a primary again
nk 1 delete pod db-0 --wait=false
wait_equal 180 1 runs_on 1
check_equal "$(in_db 1 "cd /data; $SUMS")" "$sums"
wait_for 60 has_nothing 3

echo "deleting the claim deletes the replica"
allow 4
wait_equal 60 "$sums" sums_on 4
net_node_start 2 --disable storage
wait_equal 120 2 net_acting 1
# Until node 1 has checked its mounted volumes after the return of node 2, it takes a deletion for that node's, and retains the data.
record=$(net_dir 1)/mounted-volumes/$pv
test -e "$record"
nk 1 delete statefulset/db
wait_for 120 test ! -e "$record"
nk 1 delete pvc/data-db-0 --wait=false
wait_for 180 has_nothing 4
