# The partition policy and the majority of two nodes: the witness, a dead switch, and the out-of-service taint.
#
# Tier: full
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 2
partition() { "$KATENA" partition "${@:2}" --data-dir "$(net_dir "$1")"; }
status() { partition "$1" status -o json | jq -r "$2"; }
check() { in_net 1 "$KATENA" check --control-plane-only --data-dir "$(net_dir 1)" || true; }
taints() { nk "$1" get nodes -o 'jsonpath={.items[*].spec.taints[*].key}' | grep -c out-of-service || true; }

echo "a new cluster is Safe, and its witness is the gateway"
check_fails "takes Available, Safe or Strict" "$KATENA" server --partition-policy safe
net_node_start 1
net_node_start 2 --partition-policy Strict
check_contains "$(cat "$TEST_DIR/node2.log")" "--partition-policy Strict has no effect"
for i in 1 2; do
    wait_equal 60 "Safe 10.99.0.254 2" status "$i" '"\(.inForce) \(.witnessAddress) \(.nodes | map(select(.voting)) | length)"'
    nk 1 create -f - >/dev/null <<<"{apiVersion: v1, kind: Node, metadata: {name: node$i}}"
done
check_contains "$(check)" "ok       the witness 10.99.0.254 responds"
check_contains "$(check)" "warning  2 nodes rely on the witness"

echo "one survives the other, also where the gateway drops ping"
nft add rule bridge "$NET_SWITCH" gateway icmp type echo-request drop
net_end 2 KILL
wait_equal 60 witness net_side 1
check_fails "reaches only 1 of 2" partition 1 policy Available
net_node_start 2
for i in 1 2; do wait_equal 60 majority net_side "$i"; done

echo "the majority's branch prevails, although the other one is longer"
nk 1 create configmap setting --from-literal by=nobody
set_by() { nk "$1" patch configmap setting -p "{\"data\": {\"by\": \"node$1\"}}"; }
by() { nk "$1" get configmap setting -o 'jsonpath={.data.by}'; }
wait_for 60 net_agree
net_lose_gateway 2
net_cut
wait_equal 60 witness net_side 1
wait_equal 60 minority net_side 2
for i in 1 2; do set_by "$i"; done
printf -- '---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: more%s}}\n' {1..30} | nk 2 create -f - >/dev/null
net_heal
wait_for 60 nk 1 get configmap more30
for i in 1 2; do
    wait_equal 60 majority net_side "$i"
    wait_equal 60 node1 by "$i"
done

echo "with a dead switch nobody is the majority, until the other is declared out of service"
net_switch_off
for i in 1 2; do
    wait_for 60 grep -q "and so is the witness" "$TEST_DIR/node$i.log"
    check_equal "$(net_side "$i")" minority
done
check_contains "$(partition 1 status)" "kubectl taint node NAME node.kubernetes.io/out-of-service"
advice=$(nk 1 get --raw /katena/v1/ui/troubles | grep -o 'kubectl taint node node2 [^"]*' | head -1)
read -ra command <<<"${advice#kubectl }"
nk 1 "${command[@]}"
nk 2 taint node node1 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
for i in 1 2; do wait_equal 60 majority net_side "$i"; done
net_heal
wait_for 60 net_agree
for i in 1 2; do wait_equal 60 0 taints "$i"; done
conflicts() { nk 1 get conflicts -n kube-system -o json | jq -c '[.items[] | [.object.name, .user]] | unique'; }
wait_equal 60 '[["node1","system:admin"],["node2","system:admin"]]' conflicts
wait_contains 60 "A side that acted as the majority did not prevail" in_net 1 "$KATENA" chain merges --data-dir "$(net_dir 1)"

echo "one command changes the policy or the witness, and a reset keeps them"
check_fails "names are not looked up" partition 1 witness router
partition 2 witness none >/dev/null
wait_contains 60 "warning  2 nodes and no witness" check
partition 1 witness 10.99.0.254:9 >/dev/null
partition 1 policy Strict >/dev/null
for i in 1 2; do net_end "$i" KILL; done
in_net 1 "$KATENA" server --cluster-reset --data-dir "$(net_dir 1)"
net_node_start 1
check_equal "$(status 1 '"\(.inForce) \(.witness)"')" "Strict 10.99.0.254:9"
