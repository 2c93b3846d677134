# Workloads that want a million pods, without a quota, neither take the node's memory nor hold up another namespace.
#
# Tier: long
# Areas: controllers
memory() { awk '/^RssAnon/ {print int($2 / 1024)}' "/proc/$(control_of "$(node_pid)")/status"; }
watch_memory() {
    while [ "$(memory)" -lt 400 ]; do sleep 0.1; done
    echo "the node has grown to $(memory) MiB"
    node_end KILL
}
held_back() { k get events --field-selector "involvedObject.name=$1,reason=FailedCreate" -o 'jsonpath={.items[*].message}'; }
# crowd API KIND SPEC
crowd() {
    jq -n --arg api "$1" --arg kind "$2" '{apiVersion: $api, kind: $kind, metadata: {name: "crowd"}, spec: ({template: {
        metadata: {labels: {a: "b"}}, spec: {nodeSelector: {no: "such"}, containers: [{name: "c", image: "x"}]}}} * '"$3"')}' | k create -f -
    wait_contains 600 "are not running yet" held_back crowd
    "$KUBECTL" -n "$NS-other" create deployment web --image katena.local/busybox:1 -- sleep 999
    "$KUBECTL" -n "$NS-other" rollout status deployment web --timeout 120s
    local pods
    pods=$(k get pods --no-headers | wc -l)
    echo "$2: $pods pods, $(memory) MiB"
    [ "$pods" -lt 4000 ]
    "$KUBECTL" -n "$NS-other" delete deployment web
    k delete "$2" crowd
    wait_equal 600 "" k get pods -o name
    k delete events --field-selector involvedObject.name=crowd >/dev/null
}

wait_for 60 node_started
"$KUBECTL" create namespace "$NS-other"
watch_memory &
watcher=$!
trap 'kill $watcher' EXIT
crowd apps/v1 ReplicaSet '{replicas: 1000000, selector: {matchLabels: {a: "b"}}}'
crowd batch/v1 Job '{parallelism: 100000, completions: 100000, completionMode: "Indexed", template: {spec: {restartPolicy: "Never"}}}'
crowd apps/v1 StatefulSet '{replicas: 1000000, podManagementPolicy: "Parallel", selector: {matchLabels: {a: "b"}},
    volumeClaimTemplates: [range(20) | {metadata: {name: "d\(.)"}, spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1"}}}}]}'
"$KUBECTL" delete namespace "$NS-other" --wait=false
