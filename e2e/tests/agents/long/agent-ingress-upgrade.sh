# An agent that is upgraded while it is offline serves its Ingresses, although its cache lacks the kinds that only the new
# release reads. Once it has had those, it does not serve without them.
#
# Tier: long
# Areas: agents, ingress
# Tools: katena-0.10.1
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/hack/lib/release.sh"
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
net_begin 2
address=10.99.0.254
node "$ROOT/e2e/fakes/ingress.mjs" serve $address &
server=$!
trap 'kill $server; net_finish' EXIT
old=$(release_build "$RELEASE_LOCAL_READS")
NET_PROGRAMS=([1]=$old [2]=$old)
NET_OPTIONS=()
net_node_start 1
wait_for 60 "$old" upgrade finish --data-dir "$(net_dir 1)"
KATENA=$old net_agent_start 2
nk 1 label node node2 katena.io/allow-ingress=true
get() { curl -s -m 10 --noproxy '*' --connect-to ::10.99.0.2: "$@" || echo closed; }
{
    service a 18001
    ingress shop a /
} | nk 1 apply -f -
wait_equal 120 a get http://shop.test/

echo "the upgrade, and two boots without a server"
net_end 1 TERM
NET_PROGRAMS=()
for _ in 1 2; do
    net_agent_power_off 2 TERM
    check_equal "$(get http://shop.test/)" closed
    net_agent_spawn 2
    wait_equal 120 a get http://shop.test/
done

echo "the new kinds arrive with the server"
net_node_start 1
nk 1 apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 nk 1 get tlsoptions
traefik_object TLSOption default '{minVersion: VersionTLS13}' | nk 1 apply -f -
old_tls() { get -k --tls-max 1.2 -o /dev/null -w '%{http_code}' https://shop.test/; }
wait_equal 120 403 old_tls

echo "a restriction that is lost from the cache is not taken for none"
net_end 1 TERM
net_agent_power_off 2 TERM
rm "$(net_dir 2)"/uplink/cache/tlsoptions.*
starts() { grep -c 'agent: ready' "$TEST_DIR/node2.log"; }
before=$(starts)
net_agent_spawn 2
wait_equal 120 $((before + 1)) starts
net_node_start 1
answers() { code=$(old_tls) && [[ $code != 000* ]]; }
wait_for 120 answers
[ "$code" = 403 ] || violated "a client with TLS 1.2 got $code"
