# Node reputation with real Jobs and witnesses, through partitions, in the dashboard, and through a key rotation.
#
# Tier: long
# Areas: controllers
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 3
net_cluster_start --partition-policy Available
scores() { nk "$1" get reputation default -o json | jq -c "[.status.nodes[]? | $2]"; }
job() { # NAMESPACE NODE COMMAND
    nk 1 create -n "$1" -f - <<<"---
{apiVersion: batch/v1, kind: Job, metadata: {name: on-$2}, spec: {backoffLimit: 0, ttlSecondsAfterFinished: 0, template: {spec:
 {nodeName: $2, restartPolicy: Never, containers: [{name: c, image: 'katena.local/busybox:1', command: [sh, -c, '$3']}]}}}}"
}
breach() { # NAMESPACE NODE: a Service whose pod does not listen
    nk 1 run deaf -n "$1" --image katena.local/busybox:1 --port 80 --expose --overrides "{\"spec\": {\"nodeName\": \"$2\"}}" --command -- sleep 9999
    nk 1 wait -n "$1" pod/deaf --for condition=Ready --timeout 180s
    nk 1 create -n "$1" -f - <<<'---
{apiVersion: katena.io/v1alpha1, kind: ServiceObjective, metadata: {name: deaf}, spec: {service: deaf, availability: 99%, everySeconds: 5}}'
    wait_contains 180 "$2" nk 1 get -n "$1" serviceobjective deaf -o 'jsonpath={.status.breaches}'
    nk 1 delete -n "$1" serviceobjective deaf
}

echo "with the manual's example, only successes and breaches in the listed namespace count"
"$KATENA" upgrade finish --data-dir "$(net_dir 1)"
nk 1 create namespace shop
sed -n '/^apiVersion/,/scheduling:/p' "$ROOT/docs/operations/reputation.md" | nk 1 apply -f -
wait_equal 120 '[500,500,500]' scores 1 .score
job default node3 true
job shop node2 false
job shop node1 true
wait_equal 180 '' nk 1 get jobs -A -o name
breach default node3
breach shop node2
wait_equal 180 '[5,150,0,125,0,150]' scores 3 '.workPoints, .objectivePoints'

echo "each node in turn, and so also the one that writes, is isolated and loses points"
nk 1 patch reputation default --type merge -p 'spec: {intervalSeconds: 2, scheduling: Ignore}'
for i in 1 2 3; do
    other=$((i % 3 + 1))
    down="select(.name == \"node$i\") | .unreachableSeconds"
    wait_equal 120 '[true,true,true]' scores $other .reachable
    before=$(scores $other "$down" | jq '.[0]')
    net_cut "$i" "$other $((other % 3 + 1))"
    wait_equal 120 minority net_side "$i"
    wait_equal 120 '[true]' scores $other "$down > $before + 5"
    reachable=$(scores "$i" .reachable | jq -c sort)
    check_lacks "$reachable" false,false
    net_heal
    wait_equal 120 '[true]' scores "$i" "$down > $before + 5"
    wait_equal 120 '[true,true,true]' scores "$i" .reachable
    scores "$i" .unreachableSeconds
done
check_equal "$(nk 1 get conflicts -A -o name)" ''

echo "a record survives a key rotation, and begins anew when it is deleted"
since=$(scores 1 .since | jq '.[2]')
in_net 3 "$KATENA" node rotate-keys --data-dir "$(net_dir 3)" --timeout 180s
wait_equal 120 '[true,true,true]' scores 1 ".reachable and .since == $since"
nk 1 patch reputation default --subresource status --type json -p '[{"op": "remove", "path": "/status/nodes/2"}]'
wait_equal 120 '[false,false,true]' scores 3 ".since > $since"
wait_equal 120 3 net_acting 1
net_end 3 TERM
KUBECONFIG=$(net_config 1) NS=default browse reputation
