# Deletion: cascades by owner references, orphaning, foreground, namespaces with all they hold.
#
# Tier: full
# Areas: controllers
k create deployment web --image=katena.local/nginx:1 --replicas=1
wait_for 20 sh -c "$KUBECTL -n $NS get replicasets -o name | grep -q ."
k delete deployment web --cascade=orphan
sleep 1
rs=$(k get replicasets -o name)
check_contains "$rs" "replicaset.apps/web-"
check_no_output k get "$rs" -o 'jsonpath={.metadata.ownerReferences}'
k delete "$rs" --cascade=foreground
check_no_output k get replicasets -o name
wait_equal 60 "" k get pods -o name
"$KUBECTL" create namespace "$NS-gone"
"$KUBECTL" -n "$NS-gone" create configmap a
"$KUBECTL" -n "$NS-gone" create deployment web --image=katena.local/nginx:1
"$KUBECTL" -n "$NS-gone" rollout status deployment/web --timeout=60s
"$KUBECTL" delete namespace "$NS-gone" --timeout=60s
check_fails "not found" "$KUBECTL" get namespace "$NS-gone"
check_no_output "$KUBECTL" get configmaps,deployments,pods -n "$NS-gone" -o name

echo "what has another owner outlives a deletion in the foreground"
reference() { k create configmap "$1" -o json | jq -c '{apiVersion, kind, name: .metadata.name, uid: .metadata.uid, blockOwnerDeletion: true}'; }
k create configmap of-both
k patch configmap of-both -p "{\"metadata\": {\"ownerReferences\": [$(reference leaves), $(reference remains)]}}"
k delete configmap leaves --cascade=foreground --timeout=60s
check_equal "$(k get configmap of-both -o 'jsonpath={.metadata.ownerReferences[*].name}')" remains
