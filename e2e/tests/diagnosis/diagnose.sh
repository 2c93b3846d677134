# katena diagnose: from a symptom to the change and its undo, and nothing beyond the caller's permissions.
#
# Tier: full
# Areas: diagnosis
# Variants: tsan
# shellcheck disable=SC2016 # the containers expand these
. "$ROOT/e2e/lib/diagnose.sh"
echo "nameserver 192.0.2.1" >resolv.conf # a closed port of this test
trap node_configure EXIT
node_configure "resolv-conf: $PWD/resolv.conf"
k create secret generic settings --from-literal=MODE=good
APP_EDIT='C.envFrom = [{secretRef: {name: "settings"}}]' app '[ "$MODE" = good ] || { echo "invalid mode"; exit 3; }'
check_equal "$(first_line deployment/web)" "No problems found."

k create secret generic address --from-literal=URL=http://wbe/
APP_EDIT='C.envFrom = [{secretRef: {name: "address"}}]' app '(while sleep 1; do timeout 1 wget -q "$URL"; done) &>/dev/null &' client

echo "no undo is offered for a first installation"
k apply -f - <<END
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
$(k create ingress shop --rule 'shop.example/*=typo:80' --dry-run=client -o yaml)
END
wait_contains 60 "Ingress $NS/shop was created" diagnose
check_output_lacks "katena undo" diagnose
k delete ingress/shop pvc/data

echo "a name that only the DNS server knows to fail"
wait_contains 60 "because Service $NS/wbe does not exist" diagnose deploy/client
k delete deployment,service client

echo "a wrong selector, and the command that undoes it"
jane set selector service web app=wbe
bob label service web team=blue
shown=$(diagnose svc web)
check_contains "${shown%%$'\n'*}" "because Service $NS/web has the selector app=wbe, which matches no pod"
check_contains "$shown" "Service $NS/web was changed by jane"
"$KATENA" undo --yes "$(sed -n 's/.*katena undo //p' <<<"$shown")"
check_equal "$(first_line svc/web)" "No problems found."

echo "a bad value in a Secret"
jane patch secret settings -p '{"stringData": {"MODE": "praline"}}'
bob delete pods --all --wait=false
facts() { diagnose deploy/web -o json "$@" | jq -c '.findings[0] | [.reason, .cause.object.kind, .change.user, .output]'; }
wait_equal 120 '["BadConfiguration","Secret","jane","invalid mode"]' facts
check_output_lacks "$(printf praline | base64)" diagnose

echo "a user who may read neither Secrets nor logs"
"$KATENA" kubeconfig --data-dir "$DATA_DIR" --user guest >guest.yaml
check_equal "$("$KATENA" diagnose --kubeconfig guest.yaml -o json | jq -c .findings)" "[]"
check_fails "needs permission to list its pods" diagnose --kubeconfig guest.yaml
check_fails "needs permission to get it" diagnose deploy/none --kubeconfig guest.yaml
k create role guest --verb get,list --resource deployments,replicasets,pods,services,events
k create rolebinding guest --role guest --user guest
wait_equal 60 '["Unknown","Pod",null,null]' facts --kubeconfig guest.yaml
bob set selector service web app=none
check_equal "$(diagnose svc/web --kubeconfig guest.yaml -o json | jq -r '.findings[0].change.message')" "Service $NS/web was changed"

echo "bad input"
check_fails 'deployments "none" not found' diagnose deploy/none
check_fails "doesn't have a resource type" diagnose nonsense/web
check_fails 'namespaces "nowhere" not found' "$KATENA" diagnose -n nowhere
check_fails Usage diagnose web
check_fails pods diagnose "pod/$(printf %03000d 0)"
