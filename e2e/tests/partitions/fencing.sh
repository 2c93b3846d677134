# Under Strict a node without the majority stops its stateful pods, and so does the watchdog while katena is dead. They run
# again after the heal, and a Job does not fail by it. One of two nodes is no majority, so nothing is replaced here.
#
# Tier: full
# Areas: partitions, pods
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/workloads/manifests.sh"
trap net_finish EXIT
TOLERATION=10
mkdir -m 777 shared
cp "$ROOT/e2e/workloads/container.sh" shared/
net_begin 2
net_node_start 1 --partition-policy Strict
NET_OPTIONS=(--disable "ingress,dns")
net_node_prepare 2
net_node_start 2
wait_equal 120 2 net_acting 1

# count WHAT APP
count() { awk -v what="$1" -v app="$2" '$2 == what && $4 == app {n++} END {print n + 0}' shared/records; }
running() { for app in "$@"; do echo -n $(($(count start "$app") - $(count stop "$app"))); done; }
watchdogs() { pgrep -cf "fencing-watchdog $(net_dir 2)" || true; }

{
    workload StatefulSet db "$(pod_spec serve .)"
    workload Job report "$(pod_spec job .)"
    workload Deployment web "$(pod_spec serve .)"
} | nk 1 create -f -
wait_equal 120 111 running db report web

echo "a partition"
# Node 2 accepts a Job's pod until it notices the partition. It must not start it, since the majority does not know of it.
owner=$(workload Job late "$(pod_spec once .)" '.spec.managedBy = "example.com/test"' | nk 1 create -f - -o json |
    jq -c '{apiVersion, kind, name: .metadata.name, uid: .metadata.uid, controller: true}')
late=$(workload Pod late "$(pod_spec once '.nodeName = "node2" | .restartPolicy = "Never"')" ".metadata.ownerReferences = [$owner]")
net_cut
nk 2 create --validate=false -f - <<<"$late" || true
wait_equal 120 001 running db report web
check_equal "$(count start late)" 0
wait_equal 60 WaitingForMajority nk 2 get pod db-0 -o 'jsonpath={.status.containerStatuses[0].state.waiting.reason}'
net_heal
wait_equal 120 111 running db report web

echo "katena is killed"
net_end 2 KILL
wait_equal 120 001 running db report web
net_node_start 2
wait_equal 120 111 running db report web
check_equal "$(count start web) $(watchdogs)" "1 1"

touch shared/finish-report
nk 1 wait --for=condition=Complete job/report --timeout=120s
check_no_output nk 1 get job report -o 'jsonpath={.status.failed}'
nk 1 delete statefulset db
wait_equal 120 0 watchdogs
