# On two servers and an agent: an objective counts one failing pod of three, both servers show current figures without
# writes, and an Ingress is probed with its certificate. Only the agent, on which the pods fail, loses reputation.
#
# Tier: full
# Areas: observations
# Variants: tsan
. "$ROOT/e2e/lib/observing.sh"
. "$ROOT/e2e/lib/agents.sh"
# shellcheck disable=SC2034 # netns.sh's
NET_OPTIONS=()
net_begin 3
NET_COUNT=2 net_cluster_start
net_give_busybox 3
net_agent_start 3
replicas_start
k create -f - <<<'{apiVersion: katena.io/v1alpha1, kind: Reputation, metadata: {name: default}, spec: {namespaces: [default], intervalSeconds: 2}}'
certificate shop.example 1
k create ingress shop --rule 'shop.example/*=web:80,tls=tls'
objective web '{availability: "99.9%", window: "1d"}'
objective shop '{service: null, ingress: "shop"}'
await_state web Met
await_state shop Met
check_contains "$(k get slo shop)" ingress/shop

echo "the agent's pod fails"
rm www/node3/index.html
wait_equal 60 '0 0 2' field slo/web '.status.record.latest.values[5:] | join(" ")'
wait_contains 60 "default/web uses up its error budget" problems
check_contains "$(katena observations slo/web)" valid
version=$(field slo/web .metadata.resourceVersion)
budget() { k get slo --no-headers | awk '$1 == "web" {print $7 + 0}'; }
is_below() { jq -en "$("${@:2}") < $1"; }
before=$(budget)
for i in 1 2; do
    AT=$i wait_for 60 is_below "$before" budget
    AT=$i is_below "$before / 100" series web error_budget_remaining_ratio
done
check_equal "$(field slo/web '"\(.metadata.resourceVersion) \(.status.burnRate | tonumber > 1)"')" "$version true"
for i in 1 3; do
    field daemonset/web '{apiVersion: "batch/v1", kind: "Job", metadata: {generateName: "read-"}, spec: {backoffLimit: 0, template: {spec:
        (.spec.template.spec + {nodeName: "node'$i'", restartPolicy: "Never"} | .containers[0].command = ["cat", "/www/\u0024(NODE)/index.html"])}}}' |
        k create -f -
done
wait_equal 60 '150 0 150 0 125 25' field reputation/default '[.status.nodes[] | .objectivePoints, .failurePoints // 0] | join(" ")'
check_contains "$(katena node list | grep ^node3)" 'breaches 1.0, failures 1.0'
cp www/index.html www/node3/

echo "an expired certificate is a breach, and the host of another namespace is not probed"
k create namespace other
k -n other create ingress shop --rule 'shop.example/*=web:80'
objective shop '{service: null, ingress: "shop"}' -n other
await_state shop Met
certificate shop.example -1
await_state shop Breached
wait_contains 60 "another namespace had that first" k -n other get slo shop -o json
