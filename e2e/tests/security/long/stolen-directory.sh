# Nothing in a copy of a removed node's directory opens the API, joins, signs a block or decrypts later writes. A member
# that is offline meanwhile accepts the old credentials, and its writes become Conflicts.
#
# Tier: long
# Areas: security
. "$ROOT/e2e/lib/rotation.sh"
trap net_finish EXIT
net_begin 7
server_token=0123456789abcdef0123456789abcdef
rotation_cluster 5 --token $server_token --partition-policy Available
on 1 upgrade finish
legacy_token_create
nk 1 create secret generic before --from-literal=value=kept
nk 1 create configmap settings --from-literal=a=before
nk 1 -n kube-system create secret generic bootstrap-token-abcdef --type bootstrap.kubernetes.io/token \
    --from-literal={token-id=abcdef,token-secret=0123456789abcdef,usage-bootstrap-authentication=true}
request=$(openssl req -new -newkey ed25519 -nodes -keyout /dev/null -subj /CN=pending | base64 -w0)
nk 1 create -f - <<<'{"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest",
    "metadata": {"name": "pending", "finalizers": ["example.com/keep"]},
    "spec": {"signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"], "request": "'"$request"'"}}'
join_token=$(on 1 token create | tail -1)
session=$(curl -ks -X POST -H "Authorization: Bearer $(on 1 ui | cut -d'#' -f2)" https://10.99.0.1:6443/katena/v1/ui/session | jq -er .secret)
tokens=("$(secret_value 1 legacy token)" "$(nk 1 create token default)" abcdef.0123456789abcdef)
front_proxy_ca() { nk 1 -n kube-system get configmap extension-apiserver-authentication -o 'jsonpath={.data.requestheader-client-ca-file}'; }
old_front_proxy_ca=$(front_proxy_ca)
wait_for 60 nk 4 get csr pending
wait_for 60 nk 5 get csr pending
net_end 5 KILL
cp -a "$(net_dir 5)" stolen
"$KATENA" kubeconfig --data-dir stolen --user system:node-proxy --group system:masters >proxy.yaml

# check_old_credentials I STATUS
check_old_credentials() {
    local url=https://10.99.0.$1:6443 token
    check_equal "$(certificate_status stolen/kubeconfig "$url/api")" "$2"
    check_equal "$(certificate_status proxy.yaml "$url/katena/v1/neighbours/sign-outs" -d '{}')" "$2"
    wait_equal 60 "$2" token_status "$1" "$session" /katena/v1/ui/self
    for token in "${tokens[@]}"; do check_equal "$(token_status "$1" "$token")" "$2"; done
}
for i in 1 4; do check_old_credentials $i 200; done
with stolen/kubeconfig 2 get --raw '/api/v1/namespaces/default/secrets?watch=true' >watch.out &
watcher=$!
wait_for 60 grep -q before watch.out

echo "the removal, while node4 is offline"
net_cut "1 2 3 7" "4 5 6"
wait_equal 120 3 net_acting 1
on 1 node remove node5 --compromised | tee removal.out
check_contains "$(grep Unreachable removal.out)" node4
for i in 1 2 3; do
    wait_equal 120 1 generation $i
    check_old_credentials $i 401
done
nk 1 create secret generic later --from-literal=value=unseen
wait $watcher || true
check_output_lacks later cat watch.out
check_no_output nk 1 get csr -o name
check_output_differs "$old_front_proxy_ca" front_proxy_ca
for file in ca.key service-account.key seal.key; do
    cmp "$(net_dir 1)/pki/$file" "$(net_dir 3)/pki/$file"
    check_fails differ cmp "$(net_dir 1)/pki/$file" "stolen/pki/$file"
done

echo "old tokens admit no node"
join_is_refused 7 "$join_token" "different CA"
join_is_refused 7 "K1$(nk 1 get --raw /katena/v1/status | jq -r .caHash)::${join_token#*::}" "does not know the token"
join_is_refused 7 $server_token "no server token"

echo "the offline member accepts writes, the stolen node, and a new one"
net_node_start 5
wait_equal 120 2 net_acting 4
with stolen/kubeconfig 4 create clusterrolebinding back-door --clusterrole cluster-admin --user thief
with stolen/kubeconfig 4 patch configmap settings -p '{"data": {"a": "thief"}}'
with stolen/kubeconfig 4 create deployment miner --image katena.local/busybox:1
with stolen/kubeconfig 4 --as system:kube-controller-manager --as-group system:masters create configmap as-controller
nk 5 create configmap by-stolen-node
wait_for 60 nk 4 get configmap by-stolen-node
wait_contains 60 miner nk 4 get pods
net_node_start 6 --join https://10.99.0.4:6443 --token "$join_token"
net_heal
wait_equal 180 1 generation 4
check_old_credentials 4 401
for name in back-door settings miner by-stolen-node; do wait_contains 120 $name nk 1 get conflicts -A; done
check_contains "$(nk 1 get conflicts -o json)" "compromised keys"
orphans() { nk 4 get --raw /katena/v1/status | jq .orphans; }
wait_equal 120 0 orphans
check_fails NotFound nk 1 get clusterrolebinding back-door
check_equal "$(nk 1 get configmaps,deployments,replicasets,pods -o name | xargs)" "configmap/kube-root-ca.crt configmap/settings"
check_equal "$(nk 1 get configmap settings -o 'jsonpath={.data.a}')" before
check_equal "$(secret_value 4 later)" unseen
check_equal "$(members 1)" "node1 node2 node3 node4"
for i in 5 6; do cmp "$(net_dir $i)/pki/ca.key" stolen/pki/ca.key; done
net_end 6 KILL
wait_for 120 ended 5

echo "nodes join, and rotate their own keys"
net_node_start 7
wait_equal 120 5 net_acting 1
check_equal "$(secret_value 7 before) $(secret_value 7 later)" "kept unseen"
on 7 node rotate-keys --timeout 3m
nk 7 create configmap by-new-node
net_end 2 TERM
net_node_start 2 --join https://10.99.0.1:6443 --token "$join_token"

echo "the stolen keys do not decrypt a later copy of the datastore"
for i in 1 2 3 4 7; do net_end $i TERM; done
on 1 chain verify
on 1 server --cluster-reset
rm "$(net_dir 1)/server-token.applied" # as after a restore
: >node1.log
net_node_start 1 --token $server_token
wait_contains 60 "the server token of this cluster was deleted" cat node1.log
check_equal "$(secret_value 1 later)" unseen
net_end 1 TERM
rm -r "$(net_dir 1)/pki"
cp -a stolen/pki "$(net_dir 1)"
net_node_start 1
for name in before later; do check_contains "$(nk 1 get secret $name -o json 2>&1 || true)" "cannot be decrypted"; done

echo "a cluster that was reset can rotate again"
on 2 server --cluster-reset
net_node_start 2
check_equal "$(on 2 certificate rotate-ca --compromised -o json | jq .generation) $(secret_value 2 later)" "2 unseen"
