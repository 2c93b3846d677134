# Scale to zero with an agent behind NAT: its connections wake workloads and keep them awake, and its absence does not.
#
# Tier: long
# Areas: agents, sleep
# Tools: criu
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/zero.sh"
. "$ROOT/hack/lib/criu.sh"
trap net_finish EXIT
PATH=$CRIU_CACHE:$PATH
NET_OPTIONS=()
net_begin 2
net_behind_router 2
who_install "$(net_dir 1)"
net_node_start 1
net_agent_start 2
k() { nk 1 "$@"; }
fetch_at() { in_net "$1" "${FETCH[@]}" "$(cluster_ip "$2")"; }
for i in 1 2; do
    service "web$i" "web$i"
    workload "web$i" ".spec.template.spec.nodeSelector[\"kubernetes.io/hostname\"] = \"node$i\""
done | k create -f -

echo "the agent wakes a workload on the server, and the reverse"
falls_asleep deploy/web1
fetch_at 2 web1
falls_asleep deploy/web2
fetch_at 1 web2

echo "a silent connection from the agent keeps one awake while the other sleeps, wakes and sleeps"
falls_asleep deploy/web1
mkfifo request
in_net 2 bash -c "exec 3<>/dev/tcp/$(cluster_ip web1)/80; touch connected; cat request >&3; head -1 <&3" >response &
wait_for 120 test -e connected
falls_asleep deploy/web2
fetch_at 2 web2
falls_asleep deploy/web2
echo >request
wait_contains 60 200 cat response

echo "workloads sleep while the agent is off, and it wakes them after its return"
net_end 2 TERM
fetch_at 1 web1
falls_asleep deploy/web1
net_agent_spawn 2
wait_equal 120 node1 net_agent_server 2
fetch_at 2 web1

echo "mode Memory on the agent"
[ -x "$CRIU_CACHE/criu" ] || skip "there is no CRIU"
k annotate deploy/web2 katena.io/idle-mode=Memory
born=$(fetch_at 2 web2)
wait_equal 180 Asleep pods_of web2 '.status.containerStatuses[0].state.waiting.reason'
check_equal "$(fetch_at 2 web2)" "$born"
