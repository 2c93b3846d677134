# The programs of apps.sh under each fault, in a cluster that begins with the newest release.
#
# Tier: long
# Areas: partitions, pods, install
# Tools: katena-newest, postgres, redis
. "$ROOT/e2e/lib/apps.sh"
. "$ROOT/hack/lib/release.sh"
newest=$(release_build "$RELEASE_NEWEST")
apps_begin "$newest"
fault_upgrade 1
fault_upgrade 2
fault_roll
fault_upgrade 3
wait_for 120 "$KATENA" upgrade finish --data-dir "$(net_dir 1)"

# Node 3 runs nothing that these do not.
for node in 1 2; do
    for fault in kill limit cut loss full; do "fault_$fault" "$node"; done
    fault_clock "$node" $((node == 2 ? -2 : 2))
    wait_for 180 has_ticked
done
fault_short 2
for jump in 3 -3; do
    fault_clocks $jump
    wait_for 180 has_ticked
done

echo "node 3 is lost for good, with what katena capacity foretells"
nk 1 cordon node1
"$KATENA" capacity --data-dir "$(net_dir 1)" --without node3 -o json >forecast || true
member=$(pod_on 3 redis)
check_equal "$(jq -r '.cases[0].pods[] | .node // .pod' forecast | xargs)" "default/$member node2"
lose 3
nk 1 taint node node3 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
wait_for 120 web_on 1 'node1 node2 node2'
nk 1 delete pod "$member" --force --ignore-not-found # the taint makes the pod garbage collector do so too
wait_equal 120 Unschedulable nk 1 get pod "$member" -o 'jsonpath={.status.conditions[0].reason}'
nk 1 uncordon node1
for node in 1 2; do wait_for 120 answers "$node"; done
queue_works 1 2
database_works 1 2
for node in 1 2; do "$KATENA" chain verify --data-dir "$(net_dir "$node")"; done
