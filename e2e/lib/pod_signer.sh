# A signer of pod certificates, shop.test/pods, made of openssl. Its functions use node 1 of netns.sh.

# signer_ca NAME: makes NAME.crt and NAME.key.
signer_ca() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" 2>/dev/null
}

# signer_bundle NAME FILE...: prints a ClusterTrustBundle of the signer.
signer_bundle() {
    jq -n --arg name "shop.test:pods:$1" --arg pem "$(cat "${@:2}")" '{apiVersion: "certificates.k8s.io/v1", kind: "ClusterTrustBundle",
        metadata: {name: $name, labels: {use: "live"}}, spec: {signerName: "shop.test/pods", trustBundle: $pem}}'
}

# signer_pod NAME NODE KEY-TYPE: prints a pod with its credentials and the signer's bundles in /id.
signer_pod() {
    echo "---
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {nodeName: $2, terminationGracePeriodSeconds: 0,
 securityContext: {runAsUser: 7}, containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '9999'],
  volumeMounts: [{name: id, mountPath: /id}]}], volumes: [{name: id, projected: {sources: [
  {podCertificate: {signerName: shop.test/pods, keyType: $3, credentialBundlePath: both.pem, keyPath: key.pem, certificateChainPath: chain.pem}},
  {clusterTrustBundle: {signerName: shop.test/pods, labelSelector: {matchLabels: {use: live}}, path: ca.pem}}]}}]}}"
}

# signer_pending POD: prints the name of its request that has no answer, and fails without one.
signer_pending() {
    nk 1 get podcertificaterequests --field-selector "spec.podName=$1" -o json |
        jq -er 'first(.items[] | select(.status.conditions == null) | .metadata.name)'
}

# signer_status REQUEST: prints a patch with a certificate of the CA "ca" for a day, due after the least time of ten minutes.
signer_status() {
    local from
    nk 1 get podcertificaterequest "$1" -o 'jsonpath={.spec.stubPKCS10Request}' | base64 -d |
        openssl x509 -req -inform der -CA ca.crt -CAkey ca.key -days 1 -subj "/CN=$1" -out "$1.crt" 2>/dev/null
    from=$(date +%s -d "$(openssl x509 -in "$1.crt" -noout -startdate | cut -d= -f2)")
    jq -n --rawfile chain "$1.crt" --argjson from "$from" '{status: {certificateChain: $chain, notBefore: ($from | todate),
        beginRefreshAt: ($from + 600 | todate), notAfter: ($from + 86400 | todate),
        conditions: [{type: "Issued", status: "True", reason: "Signed", message: "", lastTransitionTime: ($from | todate)}]}}'
}

# signer_answer REQUEST PATCH [OPTION...]
signer_answer() {
    nk 1 patch podcertificaterequest "$1" --subresource status --type merge -p "${@:2}"
}

# signer_issue POD [SECONDS]: waits for its request, issues the certificate, and prints the request's name.
signer_issue() {
    local request
    wait_for "${2:-120}" signer_pending "$1" >/dev/null
    request=$(signer_pending "$1")
    signer_answer "$request" "$(signer_status "$request")" >/dev/null
    echo "$request"
}
