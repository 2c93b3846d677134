# In a partition only the majority serves programs, and a merge does not weaken their conditions.
#
# Tier: full
# Areas: partitions, consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
AVAILABLE=katena.io/partition-policy=Available
MAPS=/api/v1/namespaces/default/configmaps
katena_at() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
status() { katena_at "$1" partition status -o json | jq -c "$2"; }
check() { katena_at 1 check --control-plane-only || true; }
as() { nk "$2" --as "system:serviceaccount:default:$1" "${@:3}"; }
holder() { nk "$1" get configmap "$2" -o 'jsonpath={.data}'; }
# take NODE: replaces the version in lock.json.
take() { jq ".data = {holder: \"node$1\"}" lock.json | as program "$1" replace --raw "$MAPS/lock" -f -; }

for i in 1 2 3; do net_node_start "$i"; done
for i in 1 2 3; do wait_equal 120 3 net_acting "$i"; done
for account in program flux; do
    nk 1 create serviceaccount "$account"
    nk 1 create rolebinding "$account" --clusterrole admin --serviceaccount "default:$account"
done
nk 1 create rolebinding robot --clusterrole view --user robot
nk 1 create namespace loose
nk 1 label namespace loose "$AVAILABLE"
nk 1 -n loose create rolebinding program --clusterrole admin --serviceaccount default:program

echo "the label of a ServiceAccount takes the right to label the namespace, and plugins should have it"
nk 1 create -f - <<YAML
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: network}, spec: {selector: {matchLabels: {a: b}}, template: {
  metadata: {labels: {a: b}}, spec: {serviceAccountName: flux, containers: [{name: c, image: none}],
  volumes: [{name: config, hostPath: {path: /etc/cni/net.d}}]}}}}
YAML
check_contains "$(check)" "kubectl label serviceaccount -n default flux $AVAILABLE"
wait_for 60 as program 1 get configmaps
check_fails "takes the right to label the namespace" as program 1 label serviceaccount program "$AVAILABLE"
check_fails "can only be Available" nk 1 label serviceaccount flux katena.io/partition-policy=Strict
nk 1 label serviceaccount flux "$AVAILABLE"
wait_equal 60 '{"system:serviceaccount:default:flux":true}' status 3 .accounts
check_output_lacks "CNI plugin" check

echo "the second server has raised the feature level"
check_equal "$(nk 1 get --raw /katena/v1/upgrade | jq .level)" 9
as program 1 create configmap lock --from-literal holder=nobody -o json >lock.json
LEASE='{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: flux}, spec: {holderIdentity: a, leaseDurationSeconds: 15}}'
as flux 1 create -f - <<<"$LEASE"
wait_for 60 net_agree

echo "a node that is cut off serves no program, also before it notices"
net_cut "1 2" 3
check_fails "ServiceUnavailable" take 3
take 1 >/dev/null
check_fails "ServiceUnavailable" as program 3 get configmap lock
wait_equal 60 minority net_side 3
check_fails "node.kubernetes.io/out-of-service" take 3
check_fails "label the ServiceAccount or the namespace with $AVAILABLE" as program 3 get configmaps
check_fails "is not in the majority" as program 3 create configmap other
check_fails "is not in the majority" nk 3 --as robot --as-group katena:programs get configmaps
STREAMING_LIST="$MAPS?watch=1&timeoutSeconds=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
check_contains "$(as program 1 get --raw "$STREAMING_LIST")" '"holder":"node1"'
check_fails "is not in the majority" as program 3 get --raw "$STREAMING_LIST"
check_contains "$(katena_at 3 diagnose)" "default/program is refused by node node3"

echo "what works on every side"
nk 3 --as robot get configmaps
nk 3 create configmap by-person
check_contains "$(as program 3 get --raw "$MAPS/lock?resourceVersion=0")" nobody
check_contains "$(as program 3 get --raw "$MAPS?watch=1&timeoutSeconds=1")" nobody
check_contains "$(as program 3 get --raw "$STREAMING_LIST&resourceVersion=0")" nobody
as program 3 auth can-i get configmaps
as program 3 create token program >/dev/null
as program 3 create -f - <<<'{apiVersion: v1, kind: Event, metadata: {name: e}, involvedObject: {namespace: default}}'
as program 3 -n loose create configmap in-loose
as flux 3 create configmap by-flux
as flux 3 patch lease flux --type merge -p '{"spec": {"leaseDurationSeconds": 20}}'

echo "after the heal the majority's holder stays"
net_heal
wait_for 60 as program 1 get configmap by-flux by-person
wait_for 60 as program 3 get configmap lock
for i in 1 3; do check_equal "$(holder "$i" lock)" '{"holder":"node1"}'; done
check_output_lacks "is refused" katena_at 3 diagnose

echo "the survivor serves programs after the command in its refusal, also for a server without a Node"
nk 3 create -f - <<<"{apiVersion: v1, kind: Node, metadata: {name: node1}}"
wait_for 60 net_agree
for i in 1 2; do net_end "$i" KILL; done
wait_equal 60 minority net_side 3
check_fails "is not in the majority" as program 3 get configmap lock
net_follow_advice 3 as program 3 get configmap lock
wait_for 60 as program 3 get configmap lock
as program 3 create configmap by-survivor

echo "one command declines it"
for i in 1 2; do net_node_start "$i"; done
wait_for 60 nk 1 get configmap by-survivor
check_fails "consistency is on or off" katena_at 1 partition consistency maybe
katena_at 1 partition consistency off
wait_equal 60 '"off"' status 3 .consistency
for i in 1 2; do net_end "$i" KILL; done
wait_equal 60 minority net_side 3
as program 3 create configmap as-before
