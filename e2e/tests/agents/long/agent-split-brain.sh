# With stock timers and 300 MB: an agent behind NAT goes on with its replicated volume offline, while the servers fail it over.
# The side that has written more keeps the volume, and the other's data is retained. Other agents get at none of it.
#
# Tier: long
# Areas: agents, volumes, partitions
. "$ROOT/e2e/lib/agent_access.sh"
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=(--disable ingress)
net_begin 4
net_behind_router 3
for i in 1 2; do
    net_give_busybox $i
    net_node_start $i
done
wait_equal 120 2 net_acting 1
net_agent_start 3
nk 1 cordon node1 node2
CLASS=kept kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_equal 120 3 runs_on 1
nk 1 uncordon node1 node2
net_agent_start 4
pv=$(nk 1 get pvc data-db-0 -o 'jsonpath={.spec.volumeName}')
directory=$(nk 1 get pv "$pv" -o 'jsonpath={..local.path}')
in_db 1 "head -c 300000000 /dev/urandom >/data/table"
sum=$(in_db 1 "md5sum </data/table")
has_table() { nk 1 get pv "$pv" -o json | jq -e '[.metadata.annotations["katena.io/copies"] | fromjson | .on[] | select(.bytes >= 3e8)] | length == 2'; }
wait_for 400 has_table
nk 1 create -f - <<<'{apiVersion: katena.io/v1alpha1, kind: ClaimSnapshot, metadata: {name: monday}, spec: {claim: data-db-0}}'
nk 1 wait --for=jsonpath='{.status.readyToUse}'=true claimsnapshot/monday --timeout=180s

echo "the credentials of another agent"
net_end 4 TERM
agent_copy 4
# ask NODE SERVICE QUESTION
ask() {
    jq -nc --arg node "$1" --arg service "$2" "{op: \"rpc\", \$node, \$service, question: $3}" |
        python3 "$ROOT/e2e/clients/agent_client.py" "$(net_dir 4)" 10.99.0.1
}
update() { as_agent 1 get pv "$pv" -o json | jq "$1" | as_agent 1 replace --validate=false -f -; }
check_refused() {
    check_contains "$(ask node3 blobs "{shelf: \"snapshots-$pv\"}")" "may not"
    for service in volume-{pack,copy,replicas,baseline,changes,listing,delete}; do
        check_contains "$(ask node3 "$service" "{volume: \"$pv\"}")" "may not"
    done
    check_fails "not allowed to modify" update '.metadata.annotations["katena.io/copies"] |= (fromjson | .on.node4.number = 99 | tojson)'
    check_fails "not allowed to modify" update '.spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].values = ["node4"]'
    check_fails Forbidden as_agent 1 get claimsnapshot monday
}
check_contains "$(ask node1 blobs "{shelf: \"volume-$pv\"}")" "may not"
check_refused
nk 1 label node node4 katena.io/allow-replicas=true
check_refused
nk 1 label node node4 katena.io/allow-replicas-

echo "the agent is cut off, and the volume fails over"
net_cut "1 2"
wait_for 600 runs_elsewhere 1 3
server=$(runs_on 1)
check_equal "$(in_db 1 "md5sum </data/table")" "$sum"
in_db 1 "echo centre >/data/note"
seq 500000 >"$directory/orders"

echo "the agent has written more"
net_heal
wait_equal 400 centre left_file 1 "$server" note
wait_equal 240 3 runs_on 1
check_equal "$(in_db 1 "md5sum </data/table; wc -l </data/orders")" "$sum"$'\n'500000
wait_for 400 nk 1 wait --for=condition=Kept pvc/data-db-0 --timeout 10s

echo "a shutdown makes a last copy, from which a server goes on"
in_db 1 "echo last >/data/word"
kill -PWR "$(net_pid 3)"
wait_for 120 eval "! net_alive 3"
wait_for 600 runs_elsewhere 1 3
check_equal "$(in_db 1 "cat /data/word; wc -l </data/orders" | xargs)" "last 500000"
