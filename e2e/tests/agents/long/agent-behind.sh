# An agent that has fallen behind skips old versions, and returns to a minority that has deleted one of its pods.
#
# Tier: long
# Areas: agents, consensus
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=(--control-plane-only)
net_begin 4
net_give_busybox 4
net_node_start 1
net_agent_start 4 --node-label katena.io/metered=true # for its long timeout
for i in 2 3; do net_node_start "$i"; done
wait_equal 120 3 net_acting 1
wait_equal 120 3 jq '.trust.servers | length' "$(net_dir 4)/agent-credentials.json"
nk 1 create configmap prices
nk 1 create -f - <<<'{apiVersion: v1, kind: Pod, metadata: {name: till}, spec: {terminationGracePeriodSeconds: 1,
    volumes: [{name: prices, configMap: {name: prices}}], containers: [{name: c, image: "katena.local/busybox:1",
    command: [sleep, "9999"], volumeMounts: [{name: prices, mountPath: /prices}]}]}}'
nk 1 wait --for=condition=Ready pod/till --timeout=120s

echo "of 10 MB of versions, a stalled agent gets the first few and the last"
received() { in_net 4 ip -j -s link show eth0 | jq '.[0].stats64.rx.bytes'; }
before=$(received)
kill -STOP "$(<node4.pid)"
for i in $(seq 20); do
    head -c 500000 /dev/urandom >list
    nk 1 create configmap prices --from-file list --from-literal "version=$i" --dry-run=client -o json
done | nk 1 replace -f - >/dev/null
kill -CONT "$(<node4.pid)"
wait_equal 120 20 nk 1 exec till -- cat /prices/version
bytes=$(($(received) - before))
[ "$bytes" -lt 6000000 ] || fail "it received $bytes bytes"

echo "its server does not return"
last=$(net_agent_server 4)
survivor=$((${last#node} % 3 + 1))
net_end 4 TERM
nk "$survivor" delete pod till --force
for i in 1 2 3; do [ "$i" = "$survivor" ] || net_end "$i" KILL; done
wait_equal 120 1 net_acting "$survivor"
net_agent_spawn 4
wait_equal 120 "node$survivor" net_agent_server 4
