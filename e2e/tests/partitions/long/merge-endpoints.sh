# With stock timers: when a partition heals, no pod that serves leaves its Service on its own side. That holds for the
# majority, the minority, and an agent of the minority. The minority is 50 ms away, so that the merge takes a while.
#
# Tier: long
# Areas: partitions, network
. "$ROOT/e2e/lib/agents.sh"
watchers=()
trap 'kill "${watchers[@]}" 2>/dev/null || true; net_finish' EXIT
NET_OPTIONS=()
net_begin 4
net_far 3 50
for i in 1 2 3 4; do
    mkdir -p "$(net_dir "$i")/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
done
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 180 3 net_acting 1
AGENT_SERVER=3 net_agent_start 4

declare -A side=([1]=1 [3]=3 [4]=3) # the server that each pod's node still reaches
SLICE='ready={.endpoints[*].conditions.ready}{"\n"}'
ready() { nk "$1" get endpointslices -l "kubernetes.io/service-name=web$2" -o 'jsonpath={.items[*].endpoints[*].conditions.ready}'; }
for i in "${!side[@]}"; do
    net_who_pod "web$i" "$i" | nk 1 create -f -
    nk 1 expose pod "web$i" --port 80
done
for i in "${!side[@]}"; do wait_equal 180 true ready 3 "$i"; done

net_cut "1 2" "3 4"
for i in 3 4; do wait_equal 120 false ready 1 "$i"; done
wait_equal 120 false ready 3 1
nk 3 create configmap offline
for i in "${!side[@]}"; do
    wait_equal 120 true ready "${side[$i]}" "$i"
    watch=("$KUBECTL" --kubeconfig "$(net_config "${side[$i]}")" get --watch)
    "${watch[@]}" endpointslices -l "kubernetes.io/service-name=web$i" -o "jsonpath=$SLICE" >"slices$i" &
    watchers+=($!)
    "${watch[@]}" endpoints "web$i" -o 'jsonpath=ready={.subsets[*].addresses[*].targetRef.name}{"\n"}' >"endpoints$i" &
    watchers+=($!)
    wait_for 60 test -s "slices$i" -a -s "endpoints$i"
done

net_heal
wait_for 120 nk 1 get configmap offline
for i in "${!side[@]}"; do
    for server in 1 3; do wait_equal 120 true ready "$server" "$i"; done
done
NET_COUNT=3 wait_for 60 net_agree
for watcher in "${watchers[@]}"; do pid_running "$watcher" || fail "a watch has ended"; done
for i in "${!side[@]}"; do
    check_equal "$(sort -u "slices$i")" ready=true
    check_equal "$(sort -u "endpoints$i")" "ready=web$i"
done
