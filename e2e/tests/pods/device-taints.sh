# Pods share a device once its driver has made it ready. A taint evicts the one that does not tolerate it, and keeps new ones off.
#
# Tier: full
# Areas: pods
# Tools: grpc
# Variants: agent, tsan
. "$ROOT/e2e/lib/dra.sh"
wait_for 60 node_started
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
/usr/bin/python3 -Bu "$ROOT/e2e/fakes/dra_driver.py" "$DATA_DIR" "$KUBECTL" >asked &
driver=$!
trap 'kill $driver; rm "$DATA_DIR/kubelet/plugins_registry/dra.sock"; umount /run/cdi' EXIT
# user NAME MORE: a pod with a claim for a third of the device
user() {
    dra_claim "$1" "deviceClassName: link, capacity: {requests: {speed: 100M}}, $2"
    dra_pod "$1" "resourceClaimName: $1" 'sleep 1000 & wait'
}
# report CLAIM CONDITION: prints the driver's patch
report() {
    k get resourceclaim "$1" -o json | jq --arg type "$2" '{status: {devices: [.status.allocation.devices.results[0] |
        {driver, pool, device, shareID, conditions: [{$type, status: "True", reason: "Seen", message: "", lastTransitionTime: (now | todate)}]}]}}'
}
# make_ready CLAIM
make_ready() {
    k wait "resourceclaim/$1" --for 'jsonpath={.status.allocation.allocationTimestamp}' --timeout 60s
    check_no_output k get pod "$1" -o 'jsonpath={.spec.nodeName}'
    k patch resourceclaim "$1" --subresource status --type merge -p "$(report "$1" Up)"
}
consumers() { k get resourceclaim late -o json | jq -r '[.status.reservedFor[]?.name] | sort | join(" ")'; }
progress() { k get devicetaintrule hot -o 'jsonpath={.status.conditions[0].message}'; }

k create -f - <<YAML
---
{$DRA, kind: DeviceClass, metadata: {name: link}, spec: {selectors: [{cel: {expression: device.allowMultipleAllocations}}]}}
---
{$DRA, kind: ResourceSlice, metadata: {name: link}, spec: {driver: test.io, nodeName: $node, pool: {name: link, resourceSliceCount: 1},
 devices: [{name: link1, allowMultipleAllocations: true, capacity: {speed: {value: 300M}}, bindingConditions: [Up], bindingFailureConditions: [Down]}]}}
$(user plain "")
$(user tolerant "tolerations: [{key: test.io/hot, operator: Exists}]")
YAML
for name in plain tolerant; do make_ready $name; done
for name in plain tolerant; do wait_equal 60 link1 k logs $name; done
check_equal "$(k get resourceclaim plain -o 'jsonpath={..consumedCapacity.speed}')" 100M

k create -f - <<<"---
{$DRA, kind: DeviceTaintRule, metadata: {name: hot}, spec: {deviceSelector: {pool: link}, taint: {key: test.io/hot, effect: None}}}"
wait_equal 60 "Pods that the effect NoExecute would evict: 1" progress
k patch devicetaintrule hot --type merge -p 'spec: {taint: {effect: NoExecute}}'
k wait --for=delete pod/plain --timeout 60s
wait_equal 60 "Pods that are still to be evicted: 0" progress
check_equal "$(k get pod tolerant -o 'jsonpath={.status.phase}{.metadata.deletionTimestamp}')" Running

{ user late "" && dra_pod also 'resourceClaimName: late' true; } | k create -f -
wait_contains 60 '1 cannot allocate all claims' k get pod late -o json
k delete devicetaintrule hot
wait_equal 60 "also late" consumers
k patch resourceclaim late --subresource status --type merge -p "$(report late Down)"
wait_equal 60 "" k get resourceclaim late -o 'jsonpath={.status.devices}'
make_ready late
wait_equal 60 link1 k logs late
k delete pods --all
k delete deviceclass/link resourceslice/link
