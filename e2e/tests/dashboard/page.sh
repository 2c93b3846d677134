# The page: signing in, what a user of one namespace gets from it, and a short visit with Chromium.
#
# Tier: full
# Areas: dashboard
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
node=https://127.0.0.1:$E2E_PORT
k create configmap prices --from-literal=cake=marzipan
k create secret generic till --from-literal=pin=praline
k run lost --image=none --overrides='{"spec": {"nodeSelector": {"no": "where"}}}'
k create serviceaccount guest
k create rolebinding guest --clusterrole=view --serviceaccount="$NS:guest"

check_contains "$(curl -ksi "$node/ui/")" "default-src 'none'"
check_equal "$(curl -ks "$node/ui/app.js" | cksum)" "$(curl -ks --compressed "$node/ui/app.js" | cksum)"

# as TOKEN VIEW [CURL_OPTION...]
as() { curl -ksN -H "Authorization: Bearer $1" "$node/katena/v1/ui/$2" "${@:3}"; }

echo "a link works once, and for nothing else; a session ends"
link=$("$KATENA" ui | cut -d'#' -f2)
check_contains "$(curl -ks "$node/katena/v1/ui/self")" Unauthorized
check_contains "$(as "$link" self)" Unauthorized
admin=$(as "$link" session -X POST | jq -r .secret)
check_contains "$(as "$link" session -X POST)" Unauthorized
check_contains "$(as "$admin" link -X POST)" Forbidden
check_fails impersonation k create --raw /katena/v1/ui/link -f /dev/null --as=jane
check_equal "$(as "$admin" "search?text=secret+$NS/till" | jq .all)" 1
check_equal "$(as "$admin" "history?resource=secrets&namespace=$NS&name=till" | jq -c '.versions[] | [.user, .object]')" '["system:admin",null]'
check_contains "$(as "$admin" "history?resource=pods&name=$(printf %03000d 0)")" Failure
check_contains "$(as "$admin" history)" NotFound
as "$admin" session -X DELETE
check_contains "$(as "$admin" self)" Unauthorized

echo "nothing beyond RBAC"
link=$(as "$(k create token guest)" link -X POST | jq -r .secret)
guest=$(as "$link" session -X POST | jq -r .secret)
# Every service account may read the trust bundles.
check_equal "$(as "$guest" "search?text=e" | jq -c '[.items[] | select(.resource != "clustertrustbundles") | .namespace] | unique')" "[\"$NS\"]"
check_equal "$(as "$guest" "search?text=secret+$NS/till" | jq .all)" 0
check_equal "$(as "$guest" troubles | jq -c '.counts | keys')" '["pods"]'
check_contains "$(as "$guest" "history?resource=secrets&namespace=$NS&name=till")" Forbidden
check_contains "$(as "$guest" chain)" Forbidden
curl -ksN -H "Authorization: Bearer $guest" >watched \
    "$node/katena/v1/ui/watch?path0=/api/v1/namespaces/$NS/secrets&path1=/api/v1/namespaces/$NS/pods&path2=nonsense" &
wait_for 60 grep '^1 {"type":"ADDED"' watched
kill $!
check_equal "$(grep '^0' watched)" '0 {"type":"ERROR"}'

echo "nothing of other nodes for a kubelet from outside"
as_kubelet() { k get --raw "/katena/v1/ui/$1" --as=system:node:guest --as-group=system:nodes; }
check_fails "permission to get and watch it" as_kubelet "history?resource=configmaps&namespace=$NS&name=prices"
check_equal "$(as_kubelet "search?text=marzipan" | jq .all)" 0

browse short

k delete serviceaccount guest
check_contains "$(as "$guest" self)" Unauthorized
