# Strict, an agent and both kinds of key rotation, between servers that have no connection to each other.
#
# Tier: long
# Areas: consensus, security
. "$ROOT/e2e/lib/gossip.sh"
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/rotation.sh"
. "$ROOT/e2e/workloads/manifests.sh"
trap net_finish EXIT
TOLERATION=30
mkdir -m 777 shared
cp "$ROOT/e2e/workloads/container.sh" shared/
net_begin 18
rotation_cluster 9 --partition-policy Strict
net_agent_token >/dev/null # which finishes the upgrade
on 1 committee enable --size 9 --replace-after 1h
for i in $(seq 10 16); do net_node_start "$i"; done
# Server 17 and agent 18 run pods.
for i in 17 18; do net_give_busybox $i; done
(NET_OPTIONS=(--disable "ingress,dns") && net_node_start 17)
wait_equal 180 17 net_acting 1
wait_for 180 has_few_connections 17
nk 1 create secret generic kept --from-literal value=secret
workload StatefulSet db "$(pod_spec serve 'pin(17)')" | nk 1 create -f -
count() { awk -v what="$1" '$2 == what {n++} END {print n + 0}' shared/records; }
running() { echo $(($(count start) - $(count stop))); }
wait_equal 180 1 running
started=$SECONDS

echo "an agent, and a pod on a server that its own server has no connection to"
read -r far _ <<<"$(peers 17 .indirect)"
AGENT_SERVER=$far net_agent_start 18
for i in 17 18; do net_who_pod "pod$i" $i; done | nk 1 create -f -
nk 1 wait --for=condition=Ready pod/pod17 pod/pod18 --timeout=180s
address() { nk 1 get pod "pod$1" -o 'jsonpath={.status.podIP}'; }
fetch() { nk 17 exec "pod$1" -- timeout 10 wget -qO- "http://$(address "$2")/cgi-bin/who"; }
check_pods() {
    wait_equal 180 "$(address 18)" fetch 18 17
    wait_equal 180 "$(address 17)" fetch 17 18
}
check_pods

echo "Strict: a pod outlives its toleration by the answers of indirect voters, also when a relay hangs"
relay() { peers 17 '.name != "node1" and .phase == "Acting" and (.indirect | not)' | cut -d' ' -f1; }
hung=$(relay)
signal_all STOP "$(net_pid "$hung")"
wait_equal 120 16 net_acting 17
write_final 17 around
has_outlived() { [ $((SECONDS - started)) -gt $((TOLERATION + 10)) ]; }
wait_for 120 has_outlived
signal_all CONT "$(net_pid "$hung")"
check_equal "$(count start) $(count stop)" "1 0"
wait_equal 120 17 net_acting 17

echo "Strict: it stops in a minority, although its server still has a peer"
near=$(relay)
net_cut "17 $near" "$(seq 18 | grep -vxE "17|$near" | xargs)"
wait_equal 120 minority net_side 17
check_fails Strict nk 17 create configmap refused
wait_equal 120 0 running
write_final 1 majority
net_heal
wait_equal 180 1 running
wait_equal 120 17 net_acting 1

# check_rotated GENERATION [REMOVED]
check_rotated() {
    for i in $(seq 17 | grep -vx "${2:-0}"); do
        wait_equal 180 "$1" generation "$i"
        wait_equal 60 secret secret_value "$i" kept
    done
    write_final 17 "generation$1"
    check_pods
    wait_for 180 has_few_connections 17
}

echo "a planned rotation"
on 1 certificate rotate-ca
check_rotated 1

echo "a running relay is stolen"
stolen=$(relay)
cp "$(net_config "$stolen")" stolen.kubeconfig
check_equal "$(certificate_status stolen.kubeconfig https://10.99.0.17:6443/api)" 200
on 1 node remove "node$stolen" --compromised
check_rotated 2 "$stolen"
check_equal "$(certificate_status stolen.kubeconfig https://10.99.0.17:6443/api)" 401
wait_equal 120 16 net_acting 17
wait_equal 180 1 running
