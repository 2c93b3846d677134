# An agent behind NAT has a replicated volume and a snapshot. The volume moves to the server in a drain, and fails over to
# another agent only when that is allowed to hold replicas.
#
# Tier: full
# Areas: agents, volumes
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=(--disable ingress)
net_begin 3
net_behind_router 2
net_give_busybox 1
net_node_start 1
net_agent_start 2
net_agent_start 3
kept_class
listed() { nk 1 get pv "$pv" -o json | jq -r '.metadata.annotations["katena.io/copies"] | fromjson | .on | keys | join(" ")'; }
# write SCRIPT COUNT: until so many nodes have a copy of what it wrote.
write() {
    local before
    before=$(newest_copy 1)
    in_db 1 "$1"
    wait_for 60 copied 1 "$2" "$before"
}

echo "the server has a replica of the agent's volume"
nk 1 cordon node1 node3
kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_equal 120 2 runs_on 1
nk 1 uncordon node1 node3
pv=$(nk 1 get pvc data-db-0 -o 'jsonpath={.spec.volumeName}')
wait_equal 60 node1 listed
write "ln -s monday /data/word" 1
nk 1 wait --for=condition=Kept pvc/data-db-0 --timeout=60s

echo "a snapshot on the agent begins a claim there, and one on the server"
nk 1 create -f - <<<'{apiVersion: katena.io/v1alpha1, kind: ClaimSnapshot, metadata: {name: monday}, spec: {claim: data-db-0}}'
nk 1 wait --for=jsonpath='{.status.readyToUse}'=true claimsnapshot/monday --timeout=60s
write "ln -sf tuesday /data/word" 1
for i in 2 1; do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: old$i}, spec: {accessModes: [ReadWriteOnce],
        resources: {requests: {storage: 1Gi}}, dataSourceRef: {apiGroup: katena.io, kind: ClaimSnapshot, name: monday}}}"
    run_with $i "read$i" "readlink /old$i/word" "old$i"
    check_equal "$(nk 1 logs "read$i")" monday
done

echo "a drain takes the volume to the server"
in_db 1 "seq 100 >/data/rows"
nk 1 drain node2 --force --timeout 120s
wait_equal 120 1 runs_on 1
check_equal "$(in_db 1 "readlink /data/word; wc -l </data/rows" | xargs)" "tuesday 100"
check_no_output find "$(net_dir 3)" -name "*$pv*"

echo "and to an agent that is allowed to hold replicas"
nk 1 label node node3 katena.io/allow-replicas=true
wait_equal 60 node3 listed
in_db 1 "seq 200 >/data/rows"
nk 1 drain node1 --force --timeout 120s
wait_equal 120 3 runs_on 1
check_equal "$(in_db 1 "wc -l </data/rows")" 200
nk 1 uncordon node1
wait_equal 60 node1 listed

echo "that agent is lost, and what only it had is retained when it is back"
write "ln -sf wednesday /data/word" 1
net_end 3 KILL
echo late >"$(nk 1 get pv "$pv" -o 'jsonpath={..local.path}')/more"
nk 1 delete pod db-0 --wait=false # as its toleration would in five minutes
wait_equal 120 1 runs_on 1
check_equal "$(in_db 1 "readlink /data/word; ls /data" | xargs)" "wednesday rows word"
in_db 1 "seq 1000 >/data/orders" # more than the lost node has
net_agent_spawn 3
wait_equal 120 late left_file 1 3 more
check_equal "$(runs_on 1)" 1
