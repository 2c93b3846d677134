# A pod gets as many certificates as it may name, each with a chain of nearly the largest size, and keeps them.
#
# Tier: long
# Areas: pods, security
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/pod_signer.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 1
net_give_busybox 1
net_node_start 1
signer_ca ca
jq -jRs '. * (95 * 1024 / length | floor)' ca.crt >intermediates.crt
signer_pod till node1 ED25519 | nk 1 create --dry-run=client -o json -f - |
    jq '.spec.volumes = [range(32) | {name: "v\(.)", projected: {sources: [{podCertificate:
            {signerName: "shop.test/pods", keyType: "ED25519", certificateChainPath: "chain\(.).pem"}}]}}] +
            [{name: "last", configMap: {name: "last", optional: true}}] |
        .spec.containers[0].volumeMounts = [.spec.volumes[] | {name, mountPath: "/id/\(.name)"}]' | nk 1 create -f -

for _ in {1..32}; do
    wait_for 180 signer_pending till
    request=$(signer_pending till)
    signer_status "$request" | jq --rawfile more intermediates.crt '.status.certificateChain += $more' >status.json
    nk 1 patch podcertificaterequest "$request" --subresource status --type merge --patch-file status.json
done
nk 1 wait --for=condition=Ready pod/till --timeout=180s
check_equal "$(nk 1 exec till -- find /id -type f -size +90k | wc -l)" 32
nk 1 exec till -- test -s /var/run/secrets/kubernetes.io/serviceaccount/token

echo "they outlast their requests, and a restart"
nk 1 delete podcertificaterequests --all
net_end 1 TERM
net_node_start 1
nk 1 create configmap last --from-literal updated=yes
wait_equal 120 yes nk 1 exec till -- cat /id/last/updated
check_no_output nk 1 get podcertificaterequests -o name
