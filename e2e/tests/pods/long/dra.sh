# Both sides of a cut allocate devices. Afterwards pods keep those of their own nodes, and of two that have the same, one is
# evicted. A claim that pods share is unprepared after the last, also over a restart, and a driver's slices go with it.
#
# Tier: long
# Areas: pods, partitions
# Tools: grpc
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/dra.sh"
drivers=()
trap 'kill "${drivers[@]}" 2>/dev/null || true; net_finish; umount /run/cdi' EXIT
# shellcheck disable=SC2034
NET_OPTIONS=(--disable ingress)
net_begin 2
for i in 1 2; do
    net_node_prepare "$i"
    net_node_start "$i"
done
for i in 1 2; do
    wait_for 120 test -d "$(net_dir "$i")/kubelet/plugins_registry"
    KUBECONFIG=$(net_config "$i") /usr/bin/python3 -Bu "$ROOT/e2e/fakes/dra_driver.py" "$(net_dir "$i")" "$KUBECTL" >"asked$i" &
    drivers+=($!)
done
wait_equal 60 2 net_acting 1
{
    for i in 1 2; do dra_offer "own$i" "nodeName: node$i" && dra_claim "own$i" "deviceClassName: own$i"; done
    dra_offer far 'allNodes: true'
    dra_template far
} | nk 1 create -f -
wait_for 60 nk 2 get resourceclaimtemplate far
stay='sleep 1000 & wait'
sorted() { nk "$1" get "$2" -o "jsonpath={range .items[*]}$3{'\n'}{end}" | sort | xargs; }

net_cut 1 2
for i in 1 2; do
    {
        dra_pod "own$i" "resourceClaimName: own$i" "$stay"
        dra_pod "far$i" 'resourceClaimTemplateName: far' "$stay" "nodeSelector: {kubernetes.io/hostname: node$i}"
    } | nk "$i" create -f -
done
for i in 1 2; do
    wait_equal 90 "own${i}1" nk "$i" logs "own$i"
    wait_equal 90 far2 nk "$i" logs "far$i"
done
net_heal
for i in 1 2; do
    wait_equal 120 'FailedEvicted Running Running Running' sorted "$i" pods '{.status.phase}{.status.reason}'
    check_equal "$(sorted "$i" resourceclaims '{..device}')" 'far2 own11 own21'
done
nk 1 delete pod far1 far2 own2
kill "${drivers[1]}"
rm "$(net_dir 2)/kubelet/plugins_registry/dra.sock"

echo "a second pod comes to a claim past the scheduler"
dra_pod beside 'resourceClaimName: own1' "$stay" 'nodeName: node1' | nk 1 create -f -
wait_equal 60 own11 nk 1 logs beside
net_end 1 KILL
net_node_start 1
nk 1 delete pod own1
check_equal "$(grep -c unprepare asked1)" 1
nk 1 delete pod beside
check_equal "$(grep -c unprepare asked1)" 2
wait_equal 60 '' sorted 1 resourceclaims '{..device}{.metadata.finalizers}'

nk 1 create quota few --hard own1.deviceclass.resource.k8s.io/devices=2
wait_equal 60 1 sorted 1 quota '{.status.used.*}'
dra_claim more 'deviceClassName: own1, count: 2' | check_fails 'exceeded quota' nk 1 create -f -
wait_equal 90 'far own1' sorted 1 resourceslices '{.metadata.name}'
"$KATENA" chain verify --data-dir "$(net_dir 2)"
