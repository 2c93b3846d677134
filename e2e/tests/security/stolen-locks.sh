# What the thief of a server has locked does not hold up its removal, and the remaining servers together can void it.
#
# Tier: full
# Areas: security
. "$ROOT/e2e/lib/rotation.sh"
. "$ROOT/e2e/lib/locks.sh"
trap net_finish EXIT
net_begin 3
rotation_cluster 2
lock() { on "$1" lock "${@:3}" --key "$2" --recovery none; }
bootstrap=abcdef.0123456789abcdef

for name in oldest older; do prices 1 $name | nk 1 create -f -; done
lock 1 ana configmap/oldest
net_node_start 3
wait_equal 180 3 net_acting 1
lock 1 ana configmap/older

since=$(date -u +%FT%T.%6NZ)
request=$(openssl req -new -newkey ed25519 -nodes -keyout key.pem -subj /CN=guest 2>/dev/null | base64 -w0)
nk 3 create -f - <<<"{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: guest},
    spec: {request: $request, signerName: kubernetes.io/kube-apiserver-client, usages: [client auth]}}"
nk 3 -n kube-system create secret generic bootstrap-token-abcdef --type bootstrap.kubernetes.io/token \
    --from-literal={token-id="${bootstrap%.*}",token-secret="${bootstrap#*.}",usage-bootstrap-authentication=true}
nk 3 create clusterrolebinding extra --clusterrole cluster-admin --serviceaccount default:default
lock 3 eva certificatesigningrequest/guest
lock 3 eva secret/bootstrap-token-abcdef -n kube-system
lock 3 eva clusterrolebinding/extra
wait_for 60 on 1 lock clusterrolebinding/extra
check_equal "$(token_status 1 $bootstrap)" 200
check_fails "has been removed" on 1 unlock clusterrolebinding/extra --recover

echo "the removal completes, and reports the locks"
net_end 3 KILL
on 1 node remove node3 --compromised --since "$since" --timeout 3m -o json >report
check_equal "$(jq -c '[.exposure.locks[] | [.name, .keys[0]]] | sort' report)" \
    "[[\"bootstrap-token-abcdef\",\"$EVA\"],[\"extra\",\"$EVA\"],[\"guest\",\"$EVA\"]]"
check_contains "$(jq -r '.warnings[]' report)" "CertificateSigningRequest guest"
check_contains "$(on 1 node exposure node3 --since "$since")" "locked by $EVA"
wait_equal 120 1 generation 2
check_equal "$(nk 1 get csr guest -o 'jsonpath={.status.conditions[*].type}')" Failed
check_equal "$(token_status 1 $bootstrap)" 401

echo "earlier locks hold"
check_fails "none of the servers that were members" on 1 unlock configmap/oldest --recover
check_fails "before the theft" on 1 unlock configmap/older --recover

echo "voiding takes the node key of each server"
cp "$(net_config 1)" admin.yaml
KATENA_DATA_DIR=$PWD/elsewhere check_fails "takes root on every server" "$KATENA" unlock clusterrolebinding/extra --recover --kubeconfig admin.yaml
check_fails "not signed with the node key" nk 1 create --raw /katena/v1/voidings -f - \
    <<<'{"group": "rbac.authorization.k8s.io", "resource": "clusterrolebindings", "name": "extra"}'
check_fails "as root on: node2" on 1 unlock clusterrolebinding/extra --recover
check_fails "as root on: node2" on 1 unlock clusterrolebinding/extra --recover
check_fails "locked by $EVA" nk 1 delete clusterrolebinding extra
wait_for 60 on 2 unlock clusterrolebinding/extra --recover
nk 2 delete clusterrolebinding extra
check_fails "as root on: node1" on 2 unlock secret/bootstrap-token-abcdef -n kube-system --recover --delete
wait_for 60 on 1 unlock secret/bootstrap-token-abcdef -n kube-system --recover --delete
check_fails NotFound nk 1 -n kube-system get secret bootstrap-token-abcdef
on 1 chain verify
