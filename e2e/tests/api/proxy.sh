# The subresource proxy of pods, Services and nodes.
#
# Tier: full
# Areas: api
# Variants: agent
k run web --image=katena.local/nginx:1 --port=80 --expose
node=$("$KUBECTL" get nodes -o 'jsonpath={.items[0].metadata.name}')
k wait --for=condition=Ready "node/$node" --timeout=60s
ip=$("$KUBECTL" get node "$node" -o 'jsonpath={.status.addresses[?(@.type=="InternalIP")].address}')
base=/api/v1/namespaces/$NS
said=$TEST_DIR/said
openssl req -x509 -newkey ed25519 -nodes -subj /CN=x -keyout "$TEST_DIR/key" -out "$TEST_DIR/cert"
python3 "$ROOT/e2e/fakes/backend.py" 0.0.0.0 18080 >>"$said" &
plain=$!
python3 "$ROOT/e2e/fakes/backend.py" "$ip" 18443 "$TEST_DIR/cert" "$TEST_DIR/key" >>"$said" &
secure=$!
trap 'kill $plain $secure' EXIT

# A pod that never runs, and has the address of these servers.
k run posed --image=none --overrides='{"spec":{"schedulerName":"none"}}'
pose() { k patch pod posed --subresource=status --type=merge -p "{\"status\":{\"podIP\":\"$1\",\"podIPs\":[{\"ip\":\"$1\"}]}}"; }
pose "$ip"
k create serviceaccount visitor
bearer="Authorization: Bearer $(k create token visitor)"
proxy=$base/pods/posed:18080/proxy
url=https://$API_ADDRESS$proxy
ask() { curl -sSk -m 60 -H "$bearer" "$@"; }
check_contains "$(ask "$url/")" 'cannot get resource \"pods/proxy\"'
k create rolebinding visitor --clusterrole=edit --serviceaccount="$NS:visitor"
wait_equal 60 2 grep -c listening "$said"

path='/a%2Fb//1/2/3/4/5/6/7/8/9/10/?limit=many&x=%20'
for method in GET POST PUT PATCH DELETE OPTIONS; do
    check_equal "$(ask -X $method -d sent "$url$path")" "$method $path None sent"
done
check_contains "$(ask -I "$url/")" "Content-Length: 12"
policy=$(ask -I "$url/" | grep Content-Security-Policy)
check_contains "$policy" sandbox
check_lacks "$policy" allow-same-origin
check_equal "$(ask -w '%{http_code} %{redirect_url}' "$url?a=b")" "301 $url/?a=b"
check_equal "$(ask -L "$url/moved")" \
    "<a href=\"$proxy/a\"><img alt='>' src=$proxy/b><a href=\"c\"><a href=\"//other/d\"><script>'<a href=\"/e\">'</script>"
check_equal "$(head -c 2000000 /dev/zero | ask --data-binary @- "${url/posed:18080/https:posed:18443}" | wc -c)" 2000012
check_fails "curl: (" ask "$url/broken"
check_fails "connection refused" k get --raw "$base/pods/posed:18081/proxy/"

# What has come is passed on at once, and the server hears when the client leaves.
for path in /endless /silent; do
    curl -sNk -H "$bearer" "$url$path" >>"$said" &
    client=$!
    wait_for 60 grep -q "holds $path" "$said"
    wait_for 60 grep -q first "$said"
    kill $client
    wait_for 60 grep -q "left $path" "$said"
done
converse() {
    printf 'GET %s HTTP/1.1\r\nHost: api\r\n%s\r\nConnection: Upgrade\r\nUpgrade: shout\r\n\r\n' "$proxy/upgrade" "$bearer"
    wait_for 60 grep -q ready "$said"
    echo hello
}
converse | timeout 90 openssl s_client -quiet -connect "$API_ADDRESS" >>"$said" || true
check_contains "$(cat "$said")" HELLO

# A tenant has 30 MiB for pages in memory.
readers=()
for _ in $(seq 17); do
    curl -sk -H "$bearer" "$url/unfinished" >>"$said" &
    readers+=($!)
done
wait_for 60 grep -q "too many unread pages" "$said"
kill "${readers[@]}" 2>/dev/null || true

pose 127.0.0.1
check_contains "$(ask "$url/")" "address not allowed"

check_equal "$(k get --raw "/api/v1/nodes/$node/proxy/healthz")" ok
if [ "$E2E_ROLE" = server ]; then
    check_equal "$(k get --raw "/api/v1/nodes/$node:18080/proxy/x")" "GET /x None "
    check_fails "the kubelet serves GET" k get --raw "/api/v1/nodes/$node/proxy/api/v1/secrets"
else
    check_fails "only GET requests to its kubelet" k get --raw "/api/v1/nodes/$node:18080/proxy/x"
    check_fails "an agent serves" k get --raw "/api/v1/nodes/$node/proxy/api/v1/secrets"
fi
wait_for 60 k get --raw "$base/services/web/proxy/"
check_contains "$(k get --raw "$base/services/web:80/proxy/")" "Hello from a pod"
check_contains "$(k get --raw "$base/pods/web/proxy/")" "Hello from a pod"
check_contains "$(k get --raw "/api/v1/nodes/$node:10250/proxy/pods")" '"name":"web"'
check_fails 'no service port 81 found for service "web"' k get --raw "$base/services/web:81/proxy/"
