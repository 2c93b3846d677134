# A new server whose interface comes up late, and an agent that has only the variables of k3s: it joins and runs a pod.
#
# Tier: full
# Areas: agents, node
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
net_begin 2
net_give_busybox 2
token=correct-horse-battery-staple
level() { "$KATENA" upgrade status --data-dir "$(net_dir 1)" -o json | jq .level; }

K3S_TOKEN=$token net_spawn 1 --flannel-iface vpn0
wait_contains 60 "there is no interface vpn0" cat "$TEST_DIR/node1.log"
printf '%s\n' "link add vpn0 type veth peer name far" "addr add 10.8.0.1/24 dev vpn0" "link set far up" "link set vpn0 up" |
    in_net 1 ip -batch -
net_wait_ready 1
check_equal "$(level)" 0

K3S_URL=https://10.99.0.1:6443 K3S_TOKEN=$token net_agent_spawn 2 --node-label disk=ssd
wait_for 120 nk 1 get serviceaccount default
nk 1 run hello --image katena.local/busybox:1 --restart Never --overrides '{"spec": {"nodeSelector": {"disk": "ssd"}}}' -- echo "it runs"
wait_equal 120 "node2 Succeeded" nk 1 get pod hello -o 'jsonpath={.spec.nodeName} {.status.phase}'
wait_equal 60 "it runs" nk 1 logs hello
check_equal "$(level)" 9
"$KATENA" upgrade finish --data-dir "$(net_dir 1)" # as scripts for earlier releases do
