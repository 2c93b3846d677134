# An agent in a cluster that 0.8.0 has made: labels from its token, the volume trash, what needs another node, eviction,
# an expired certificate, both kinds of CA rotation, and a removal during a partition.
#
# Tier: release
# Areas: agents, security
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/agent_access.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
NET_OPTIONS=(--control-plane-only --node-monitor-grace-period 3s)
net_begin 4
NET_PROGRAMS[1]=$(release_build "$RELEASE_EIGHTH")
net_node_start 1
token=$(at 1 token create | tail -1)
check_fails "does not support agents" in_net 4 "$KATENA" agent --data-dir early --server https://10.99.0.1:6443 --token "$token"
net_end 1 TERM
NET_PROGRAMS=()
net_node_start 1
net_agent_spawn 4 --server https://10.99.0.1:6443 --token "$token"
wait_contains 60 "katena upgrade finish" cat node4.log
net_end 4 TERM
at 1 upgrade finish

net_give_busybox 4
net_agent_spawn 4 --server https://10.99.0.1:6443 --token "$(at 1 token rotate --agent --node-label site=north | tail -1)"
wait_for 120 nk 1 wait --for=condition=Ready node -l site=north --timeout 5s
for i in 2 3; do net_node_start "$i"; done
wait_equal 120 3 net_acting 1
wait_equal 120 3 agent_credential 4 '.trust.servers | length'

start_pod() {
    nk 1 create -f - <<<'{apiVersion: v1, kind: Pod, metadata: {name: till}, spec: {terminationGracePeriodSeconds: 1,
        tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}],
        volumes: [{name: data, persistentVolumeClaim: {claimName: data}}], containers: [{name: c,
        image: "katena.local/busybox:1", command: [sleep, "9999"], volumeMounts: [{name: data, mountPath: /data}]}]}}'
    nk 1 wait --for=condition=Ready pod/till --timeout=120s
}
container() { nk 1 get pod till -o 'jsonpath={.status.containerStatuses[0].containerID}{.metadata.deletionTimestamp}'; }

echo "its volume comes back from the trash"
nk 1 create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}'
start_pod
nk 1 exec till -- sh -c 'echo receipts >/data/file'
nk 1 delete pod till
nk 1 delete pvc data
wait_contains 120 node4 at 2 volume trash list
at 1 undo pvc/data --yes
start_pod
check_equal "$(nk 1 exec till -- cat /data/file)" receipts
original=$(container)

echo "what needs another node is refused"
check_fails "only copy" at 1 node remove node4
nk 1 create deployment wiki --image katena.local/busybox:1 -- sleep 9999
nk 1 wait --for=condition=Ready pod -l app=wiki --timeout=120s
check_fails "there is no other node" at 1 move "$(nk 1 get pods -l app=wiki -o 'jsonpath={.items[0].metadata.name}')"
nk 1 delete deployment wiki

echo "its pod is evicted while it is away, and stays when it returns with an expired certificate"
net_end 4 TERM
wait_equal 60 false agent_is_live 4
wait_contains 120 Terminating nk 1 get pod till
check_contains "$(nk 1 get --raw '/metrics?troubles=true' | grep NodeAway)" 'katena_troubles{reason="NodeAway"} 1' # retired-words: allow
agent_copy 4
openssl x509 -in agent.certificate -x509toreq -key agent.key |
    openssl x509 -req -CA "$(net_dir 1)/pki/ca.crt" -CAkey "$(net_dir 1)/pki/ca.key" -set_serial 1 -days -1 >expired
jq --rawfile expired expired '.certificate = $expired' "$(net_dir 4)/agent-credentials.json" >edited
cat edited >"$(net_dir 4)/agent-credentials.json"
net_agent_spawn 4
wait_equal 120 "$original" container
agent_copy 4
openssl x509 -in agent.certificate -checkend 0

follows_ca() {
    wait_equal 180 "$(curl -ks https://10.99.0.1:6443/katena/v1/ca)" agent_credential 4 .ca
    wait_equal 120 receipts nk 1 exec till -- cat /data/file
    wait_equal 120 "$original" container
    check_fails "logged in" as_agent 1 get --raw /api/v1/nodes/node4
    agent_copy 4
    as_agent 1 get node node4
}
echo "a planned rotation"
at 1 certificate rotate-ca --overlap 0s
follows_ca

echo "a server is stolen while the agent is off"
net_end 4 TERM
net_end 3 TERM
check_contains "$(at 1 node remove node3 --compromised)" "Agents that get new certificates: node4"
net_agent_spawn 4
follows_ca
check_equal "$(agent_credential 4 '.trust.servers | length')" 2

echo "a removal reaches the other side of a partition"
net_cut "1" "2 4"
wait_equal 120 1 net_acting 1
check_contains "$(at 1 node remove node4 --compromised)" "node2 is unreachable"
as_agent 2 patch node node4 --subresource status -p '{"status":{"capacity":{"example.com/late":"1"}}}'
net_heal
wait_contains 180 "was removed from the cluster" cat node4.log
check_fails "was removed" as_agent 2 get --raw /api/v1/nodes/node4
