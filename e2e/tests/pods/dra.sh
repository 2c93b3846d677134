# A pod gets the device that its claim selects, and the next one gets it when the driver has it back. The kubelet refuses
# a pod whose host port is taken.
#
# Tier: full
# Areas: pods
# Tools: grpc
# Variants: agent
. "$ROOT/e2e/lib/dra.sh"
wait_for 60 node_started
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
/usr/bin/python3 -Bu "$ROOT/e2e/fakes/dra_driver.py" "$DATA_DIR" "$KUBECTL" >asked &
driver=$!
trap 'kill $driver; rm "$DATA_DIR/kubelet/plugins_registry/dra.sock"; umount /run/cdi' EXIT
with_port() { sed 's/name: c,/& ports: [{containerPort: 80, hostPort: 21017}],/'; }

{
    dra_pod first 'resourceClaimTemplateName: cam' 'sleep 1000 & wait' | with_port
    dra_offer cam "nodeName: $node"
    dra_template cam
    dra_claim other 'deviceClassName: cam'
} | k create -f -
wait_equal 60 cam2 k logs first
check_equal "$(/usr/bin/python3 -B "$ROOT/e2e/fakes/pod_resources.py" "$DATA_DIR/kubelet" "$NS" first)" cam2
{
    dra_pod second 'resourceClaimTemplateName: cam' true
    dra_pod clash 'resourceClaimName: other' true "nodeName: $node" | with_port
} | k create -f -
k wait pod second --for condition=PodScheduled=false --timeout 60s
check_contains "$(k get pod second -o json)" '1 cannot allocate all claims'
wait_equal 60 'Failed NodePorts' k get pod clash -o 'jsonpath={.status.phase} {.status.reason}'
check_fails 'another object already has test.io/cam/cam2' k patch resourceclaim other --subresource status \
    -p 'status: {allocation: {devices: {results: [{request: r, driver: test.io, pool: cam, device: cam2}]}}}'
dra_claim admin 'deviceClassName: cam, adminAccess: true' | check_fails 'admin access to devices requires' k create -f -

k delete pod first
wait_equal 60 cam2 k logs second
wait_equal 60 resourceclaim.resource.k8s.io/other k get resourceclaims -o name
check_equal "$(xargs <asked)" 'prepare unprepare prepare unprepare'
k delete deviceclass/cam resourceslice/cam
