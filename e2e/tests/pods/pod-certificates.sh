# Pods on a server and on an agent get a certificate for their own key, and trust bundles that follow the API.
#
# Tier: full
# Areas: pods, security
# Variants: agent, tsan
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/pod_signer.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
net_give_busybox 1
net_node_start 1
net_agent_start 2
signer_ca ca
signer_ca next

echo "trust bundles"
check_equal "$(nk 1 get clustertrustbundles --as system:serviceaccount:default:default -o 'jsonpath={.items[*].spec.trustBundle}')" \
    "$(nk 1 get configmap kube-root-ca.crt -o 'jsonpath={.data.ca\.crt}')"
signer_bundle one ca.crt ca.crt | check_fails "entry 1 is a duplicate" nk 1 create -f -
signer_bundle one ca.crt ca.key | check_fails "entry 1 is not a CERTIFICATE block" nk 1 create -f -
nk 1 create clusterrole clerk --verb=create,get,patch --resource=clustertrustbundles,podcertificaterequests,podcertificaterequests/status
nk 1 create clusterrolebinding clerk --clusterrole=clerk --user=clerk
signer_bundle one ca.crt | check_fails "not permitted to attest" nk 1 create --as clerk -f -
signer_bundle one ca.crt | nk 1 create -f -
check_fails "not permitted to attest" nk 1 label clustertrustbundle shop.test:pods:one empty= --as clerk

echo "requests"
{ signer_pod one node1 ED25519 && signer_pod two node2 ECDSAP384; } | nk 1 create -f -
for pod in one two; do wait_for 120 signer_pending $pod; done
one=$(signer_pending one) two=$(signer_pending two)
status=$(signer_status "$one")
check_fails 'is not permitted to "sign"' signer_answer "$one" "$status" --as clerk
check_fails "not issued to the requested public key" signer_answer "$two" "$status"
check_fails "at least 10 minutes after" signer_answer "$one" "$(jq '.status.beginRefreshAt = .status.notBefore' <<<"$status")"
signer_bundle leaf "$one.crt" | check_fails "does not have the CA bit" nk 1 create -f -
# forge JQ: the request of pod one, changed, as its kubelet would send it from outside
forge() {
    nk 1 get podcertificaterequest "$one" -o json | jq "{apiVersion, kind, metadata: {name: \"forged\"}, spec} | $1" |
        nk 1 create --dry-run=server --as system:node:guest --as-group system:nodes -f -
}
check_fails "for another node" forge .
guest=$(nk 1 create -o 'jsonpath={.metadata.uid}' -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "guest"}}')
as_guest=".spec.nodeName = \"guest\" | .spec.nodeUID = \"$guest\""
check_fails "a pod that is not scheduled to it" forge "$as_guest"
visitor=$(signer_pod visitor guest ED25519 | nk 1 create -o 'jsonpath={.metadata.uid}' -f -)
as_guest+=" | .spec.podName = \"visitor\" | .spec.podUID = \"$visitor\""
forge "$as_guest"
check_fails "another service account" forge "$as_guest | .spec.serviceAccountUID = \"x\""
check_fails "a signer that the pod does not name" forge "$as_guest | .spec.signerName = \"other.test/pods\""

signer_pod greedy node1 ED25519 | nk 1 create --dry-run=client -o json -f - |
    jq '.spec.volumes[0] as $v | .spec.volumes += [range(32) | . as $i | $v | .name = "v\($i)"]' |
    check_fails "at most 32 podCertificate projections" nk 1 create -f -

echo "files"
check_equal "$(nk 1 get pods one two -o 'jsonpath={.items[*].status.phase}')" "Pending Pending"
for pod in one two; do signer_issue $pod; done
nk 1 wait --for=condition=Ready pod/one pod/two --timeout=180s
check_contains "$(nk 1 get podcertificaterequests)" Issued
for pod in one two; do
    for file in key chain both ca; do nk 1 exec $pod -- cat /id/$file.pem >got-$file.pem; done
    openssl verify -CAfile got-ca.pem got-chain.pem
    check_equal "$(openssl pkey -in got-key.pem -pubout)" "$(openssl x509 -in got-chain.pem -noout -pubkey)"
    check_equal "$(cat got-both.pem)" "$(cat got-key.pem got-chain.pem)"
    check_equal "$(nk 1 exec $pod -- stat -Lc '%a %u' /id/key.pem)" "600 7"
done
signer_bundle two ca.crt next.crt | nk 1 create -f -
for pod in one two; do wait_equal 60 2 nk 1 exec $pod -- grep -c BEGIN /id/ca.pem; done
