# Every screen of the page, with real pods: light and dark, wide and on a phone. SCREENSHOTS=DIR keeps pictures.
#
# Tier: long
# Areas: dashboard
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
NS=shop
"$KUBECTL" create namespace $NS
trap '"$KUBECTL" delete --wait=false namespace/shop crd/crates.page.example' EXIT
# shellcheck disable=SC2016
k create deployment web --image=katena.local/busybox:1 --replicas=2 -- \
    sh -c 'trap exit TERM; echo "$HOSTNAME serves <img src=x onerror=alert(1)>"; sleep 600 & wait'
k create deployment receipts --image=katena.local/busybox:1 -- false
openssl req -new -newkey ed25519 -nodes -keyout tls.key -subj /CN=shop.example -out tls.csr
openssl x509 -req -in tls.csr -key tls.key -days 0 -out tls.crt
k create secret tls storefront --cert=tls.crt --key=tls.key
k create -f - <<EOF
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: crates.page.example}
spec:
  group: page.example
  scope: Namespaced
  names: {kind: Crate, plural: crates}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
EOF
# Its address has the shape of one of Preact's elements.
cat >crate.yaml <<EOF
apiVersion: page.example/v1
kind: Crate
metadata: {name: apples}
spec: {clusterIP: {nodeName: hr}}
EOF
k rollout status deployment/web --timeout=90s
browse tour
