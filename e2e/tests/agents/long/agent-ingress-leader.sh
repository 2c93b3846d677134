# While only an agent serves Ingresses, servers with `--disable ingress` write their status and record the owners of hosts,
# whichever server is down. When the agent stops serving, they clear the status.
#
# Tier: long
# Areas: agents, ingress
# Tools: gateway-api
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 4
for i in 1 2 3; do net_node_start $i; done
wait_equal 180 3 net_acting 1
net_agent_start 4
nk 1 label node node4 katena.io/allow-ingress=true
addresses() { nk "$1" get ingress "$2" -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'; }
owners() { nk "$1" -n kube-system get configmap katena-ingress-claims -o 'jsonpath={.data.hosts}'; }

for down in 1 2 3; do
    up=$((down % 3 + 1))
    net_end $down TERM
    nk $up create ingress "shop$down" --rule="shop$down.test/*=web:80"
    wait_equal 120 10.99.0.4 addresses $up "shop$down"
    wait_contains 120 "default/shop$down shop$down.test" owners $up
    check_no_output in_net $up ss -Hltn sport = :80
    net_node_start $down
done

nk 1 label node node4 katena.io/allow-ingress-
for i in 1 2 3; do wait_equal 120 "" addresses 1 "shop$i"; done

echo "Gateways, without any Ingress"
# shellcheck source=e2e/lib/gateway.sh
. "$ROOT/e2e/lib/gateway.sh"
k1() { nk 1 "$@"; }
k1 delete ingress --all
k1 label node node4 katena.io/allow-ingress=true
k1 apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null
wait_contains 120 Accepted=True conditions k1 gatewayclass/katena
gateway web '{name: http, port: 8080, protocol: HTTP}' | k1 apply -f -
wait_equal 120 10.99.0.4 k1 get gateway web -o 'jsonpath={.status.addresses[*].value}'
wait_equal 120 404 in_net 1 curl -s -m 10 --noproxy '*' -o /dev/null -w '%{http_code}' http://10.99.0.4:8080/
