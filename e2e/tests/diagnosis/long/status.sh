# `katena status` on servers and an agent, while applications and nodes fail and recover. Commands find the node by KUBECONFIG.
#
# Tier: long
# Areas: diagnosis, node
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
mkdir backup
printf '%s\n' "backup: $PWD/backup" "backup-key: \"$("$KATENA" backup key)\"" >config.yaml
NET_OPTIONS=()
net_begin 3
for i in 1 2 3; do net_give_busybox $i; done

# status I OPTION...: prints the result, and then the exit status.
status() { "$KATENA" status --data-dir "$(net_dir "$1")" "${@:2}" && echo 0 || echo $?; }
# member I FILTER
member() { status "$1" -o json | jq -rsc "(.[0] | $2), .[1]" | paste -sd ' '; }
reasons() { member "$1" '[.problems[].reason] | unique'; }
show() { status "$1" | tee screen && [ "$(wc -l <screen)" -le 24 ]; }

echo "one server without a backup"
net_node_start 1
nk 1 create namespace shop
nk 1 -n shop create configmap settings --from-literal currency=EUR
nk 1 -n shop apply -f - <<YAML
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: till}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
      - {name: c, image: "katena.local/busybox:1", command: [sleep, "3600"], envFrom: [{configMapRef: {name: settings}}],
         volumeMounts: [{name: data, mountPath: /data}]}
YAML
nk 1 -n shop rollout status deployment/till --timeout 180s
wait_equal 60 "Healthy 0" member 1 .state
show 1
check_equal "$(member 1 '[.ifNodeDies[] | [.node, .claim, .loses]]')" '[["node1",null,"Everything"],["node1","data","Everything"]] 0'

echo "two servers with a backup, and an agent"
net_end 1 TERM
export KATENA_CONFIG=$PWD/config.yaml
net_node_start 1
net_node_start 2
KATENA_CONFIG=/dev/null net_agent_start 3
KUBECONFIG=$(net_config 1) "$KATENA" backup now
cp "$(net_config 2)" laptop.yaml
KATENA_CONFIG=/dev/null KUBECONFIG=$PWD/laptop.yaml "$KATENA" backup now
check_equal "$(KUBECONFIG=$(net_config 2) "$KATENA" kubeconfig)" "$(<laptop.yaml)"
wait_equal 60 '[2,1,true,true,"SinceBackup"] 0' member 1 '[.servers.up, .agents.up, .majority, .backup.ageSeconds < 120, .ifNodeDies[].loses]'
show 1
check_equal "$(member 3 .state)" "Healthy 0"
show 3

echo "the backup's disk is unplugged, and replaced by an empty one"
mv backup unplugged
check_equal "$(member 1 '[.state, .ifNodeDies[].loses]')" '["Degraded","Everything"] 1'
mkdir backup
check_equal "$(member 1 '[.state, .ifNodeDies[].loses]')" '["Degraded","Everything"] 1'
for i in 1 2; do wait_for 120 "$KATENA" backup now --data-dir "$(net_dir $i)"; done
wait_equal 60 '["Healthy","SinceBackup"] 0' member 1 '[.state, .ifNodeDies[].loses]'

echo "a user who may see little"
"$KATENA" kubeconfig --data-dir "$(net_dir 1)" --user clerk >clerk.yaml
check_equal "$("$KATENA" status --kubeconfig clerk.yaml -o json | jq -r .state || true)" Unknown
check_output_lacks "nothing would be lost" eval "$KATENA status --kubeconfig clerk.yaml || true"
"$KUBECTL" --kubeconfig clerk.yaml config view --raw -o json | jq '.users[0].user = {token: "wrong"}' >stranger.json
check_equal "$("$KATENA" status --kubeconfig stranger.json -o json | jq -r '"\(.state) \(.problems[0].reason)"' || true)" "Unknown Unauthorized"

echo "an application fails, and recovers"
nk 1 -n shop delete configmap settings
nk 1 -n shop delete pod -l app=till
wait_contains 60 "ConfigMap shop/settings" status 2
show 2
check_equal "$(member 2 .next)" '["katena diagnose -n shop"] 1'
nk 1 -n shop create configmap settings --from-literal currency=EUR
wait_equal 90 '[] 0' reasons 2

echo "a manifest cannot be applied, and is corrected"
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: menu}, date: {tea: "2"}}' >"$(net_dir 2)/manifests/menu.yaml"
wait_equal 120 '["ManifestFailed"] 1' reasons 1
check_contains "$(status 1)" "Node node2 cannot apply the manifest menu.yaml"
sed -i s/date/data/ "$(net_dir 2)/manifests/menu.yaml"
wait_equal 60 '[] 0' reasons 1

echo "one command of katena is one change"
echo '{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, {apiVersion: v1, kind: ConfigMap, metadata: {name: b}}]}' \
    >"$(net_dir 1)/manifests/pair.yaml"
wait_for 60 nk 1 get configmap a b
"$KATENA" manifest delete pair.yaml --data-dir "$(net_dir 1)"
"$KATENA" undo --yes --data-dir "$(net_dir 1)"
nk 1 get configmap a b

echo "the agent is down"
net_end 3 KILL
wait_equal 60 '["node3"] 1' member 1 .agents.down
check_equal "$(reasons 3)" '["LocalNodeDown"] 1'
KATENA_CONFIG=/dev/null net_agent_spawn 3
wait_equal 60 '[] 0' reasons 1

echo "the local server is down, and then the other too"
net_end 2 KILL
wait_equal 60 '["node1",["node2"],"LocalNodeDown"] 1' member 2 '[.node, .servers.down, .problems[0].reason]'
show 2
net_end 1 KILL
check_equal "$(member 1 '[.state, .backup.ageSeconds < 600]')" '["Unreachable",true] 3'
show 1
wait_equal 60 '["NotConnected"] 1' reasons 3
net_spawn 1
net_spawn 2
wait_equal 120 '[] 0' reasons 1
