# Of the pods that wait to grow, the one with the highest priority gets the room that another leaves, and then the next.
#
# Tier: long
# Areas: pods
wait_for 60 node_started
half=$(($(k get nodes -o 'jsonpath={.items[0].status.allocatable.cpu}') * 500 + 10))m
# pod NAME CPU [SPEC]
pod() {
    k create -f - <<Y
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {containers: [{name: c, image: "katena.local/busybox:1",
  command: [sh, -c, 'trap exit TERM; sleep 1000 & wait'], resources: {requests: {cpu: $2}}}], ${3:-}}}
Y
}
resize() { k patch pod "$1" --subresource resize -p "spec: {containers: [{name: c, resources: {requests: {cpu: $2}}}]}"; }
large() { k get pods -o json | jq -r --arg half "$half" '.items[] | select(.status.containerStatuses[0].allocatedResources.cpu == $half).metadata.name'; }
pod other "$half"
for rank in 1 2 3 4 5; do
    k create priorityclass "grows-$rank" --value "$rank"
    pod "rank$rank" 10m "priorityClassName: grows-$rank"
done
k wait --for condition=Ready --timeout 120s pods --all
for rank in 3 1 5 2 4; do
    resize "rank$rank" "$half"
    k wait --for condition=PodResizePending --timeout 60s pod "rank$rank"
done
k delete pod other
wait_equal 60 rank5 large
resize rank5 10m
wait_equal 60 rank4 large
k delete pod rank4
wait_equal 60 rank3 large
k delete pods --all
k delete priorityclass grows-{1..5}
