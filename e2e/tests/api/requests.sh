# Ways to ask that kubectl has no command for, or seldom uses: a watch over a WebSocket, a list that goes on after
# its state has expired, ComponentStatuses.
#
# Tier: full
# Areas: api
base=/api/v1/namespaces/$NS/podtemplates
template() {
    echo '{"metadata":{"name":"'"$1"'"},"template":{"spec":{"containers":[{"name":"c","image":"i"}]}}}' | k create --raw "$base" -f -
}
k create serviceaccount reader
k create role reader --verb=list,watch --resource=podtemplates
k create rolebinding reader --role=reader --serviceaccount="$NS:reader"
bearer="Authorization: Bearer $(k create token reader)"
template a
template c

converse() {
    printf '%s\r\n' "GET $base?watch=true HTTP/1.1" "Host: api" "$bearer" "Connection: Upgrade" "Upgrade: websocket" \
        "Sec-WebSocket-Version: 13" "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==" ""
    wait_for 60 grep -qa '"name":"c","namespace' frames
    template d >/dev/null
    wait_for 60 grep -qa '"name":"d"' frames
    printf '\x88\x80mask' # close
}
converse | timeout 150 openssl s_client -quiet -no_ign_eof -connect "127.0.0.1:$E2E_PORT" >frames || true
python3 - <<'EOF'
import json
head, rest = open("frames", "rb").read().split(b"\r\n\r\n", 1)
assert head.startswith(b"HTTP/1.1 101"), head
for name in "acd":
    end = 4 + int.from_bytes(rest[2:4], "big")
    assert rest[:2] == b"\x81\x7e" and json.loads(rest[4:end])["object"]["metadata"]["name"] == name, rest
    rest = rest[end:]
EOF

page() { curl -sk -A test -H "$bearer" "https://127.0.0.1:$E2E_PORT$base?limit=1&continue=$1"; }
token_of() { grep -o '"continue":"[^"]*' | cut -d'"' -f4; }
fresh=$(page "" | token_of)
aged=$(echo "$fresh==" | { basenc --base64url -d || true; } | sed 's/"at":[0-9]*/"at":1/' | basenc --base64url -w0 | tr -d =)
template e
check_contains "$(page "$fresh")" '"remainingItemCount":1'
check_contains "$(page "$aged")" '"reason":"Expired"'
rest=$(page "$(page "$aged" | token_of)")
check_contains "$rest" '"name":"c","namespace'
check_contains "$rest" '"remainingItemCount":2'

check_contains "$(k get componentstatuses | xargs)" "scheduler Healthy ok"
check_fails "not found" k get cs etcd-0
