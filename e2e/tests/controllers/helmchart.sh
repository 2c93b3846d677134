# A HelmChart is installed by Helm, follows its values, tells what fails, and takes its release along when it goes.
#
# Tier: full
# Areas: controllers
export HELM_CACHE_HOME=$TEST_DIR/h HELM_CONFIG_HOME=$TEST_DIR/h HELM_DATA_HOME=$TEST_DIR/h
mkdir -p chart/templates repo bin
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\n' >chart/Chart.yaml
cat >chart/templates/all.yaml <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {all: "{{ .Values.a }} {{ .Values.b }} {{ .Values.c }} {{ required "d is needed" .Values.d }}"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: twice}
spec:
  replicas: 0
  selector: {matchLabels: {a: b}}
  template:
    metadata: {labels: {a: b}}
    spec: {containers: [{name: c, image: i, env: [{name: A, value: default}, {name: A, value: {{ .Values.d }}}]}]}
---
{apiVersion: shop.test/v1, kind: Till, metadata: {name: one}}
YAML
tar czf repo/demo-0.1.0.tgz chart
"$HELM" repo index repo
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=repo -addext subjectAltName=IP:127.0.0.1 \
    -keyout tls.key -out tls.crt 2>/dev/null
(cd repo && exec python3 -c '
import http.server as h, ssl
class Repository(h.SimpleHTTPRequestHandler):
    def do_GET(self):
        super().do_GET() if self.headers["Authorization"] == "Basic YTpi" else self.send_error(401)
server = h.HTTPServer(("127.0.0.1", 18010), Repository)
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="../tls.crt")
tls.load_cert_chain("../tls.crt", "../tls.key")
tls.verify_mode = ssl.CERT_REQUIRED
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()' 2>/dev/null) &
repository=$!
trap 'kill $repository; members_finish' EXIT

ready() { mk 1 get helmchart demo -o "jsonpath={.status.conditions[?(@.type=='Ready')].$1}"; }
says() { ready message | grep -q "$1"; }
values() { mk 1 -n shop get configmap demo -o 'jsonpath={.data.all}'; }
secret() { mk 1 create secret generic "$@" --dry-run=client -o yaml | mk 1 apply -f - >/dev/null; }

echo "without Helm"
printf '#!/bin/sh\nPATH=%s exec %s "$@"\n' "$TEST_DIR/bin" "$KATENA" >katena && chmod +x katena
KATENA=$TEST_DIR/katena member_start 1
secret login --from-literal=username=a --from-literal=password=wrong --from-file=tls.crt --from-file=tls.key
mk 1 apply -f - >/dev/null <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: tills.shop.test}
spec:
  group: shop.test
  scope: Namespaced
  names: {kind: Till, plural: tills}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: demo}
spec:
  chart: demo
  repo: https://127.0.0.1:18010
  repoCA: $(jq -Rs . tls.crt)
  authSecret: {name: login}
  targetNamespace: shop
  createNamespace: true
  timeout: 90s
  valuesContent: "{a: chart, b: chart, c: chart}"
  set: {a: "x,y"}
YAML
wait_equal 30 NoHelm ready reason

echo "what fails is told, and tried again"
ln -s "$HELM" bin/helm
mk 1 label helmchart demo look=again >/dev/null
wait_for 60 says "401 Unauthorized"
secret login --from-literal=username=a --from-literal=password=b --from-file=tls.crt --from-file=tls.key
wait_for 120 says "d is needed"

echo "values"
secret more --from-literal=v='d: secret'
mk 1 apply -f - >/dev/null <<YAML
apiVersion: helm.cattle.io/v1
kind: HelmChartConfig
metadata: {name: demo}
spec: {values: {a: config, b: config}, valuesSecrets: [{name: more, keys: [v]}]}
YAML
mk 1 wait helmchart/demo --for=condition=Ready --timeout=60s >/dev/null
check_equal "$(values)" "x,y config chart secret"
echo "a record with APIs that are not served"
record=$(mk 1 -n shop get secret sh.helm.release.v1.demo.v1 -o 'jsonpath={.data.release}' | base64 -d | base64 -d | gunzip |
    jq '.manifest |= sub("apps/v1"; "extensions/v1beta1") + "---\n{apiVersion: policy/v1beta1, kind: PodSecurityPolicy, metadata: {name: p}}\n"' |
    gzip | base64 -w0 | base64 -w0)
mk 1 -n shop patch secret sh.helm.release.v1.demo.v1 -p "{\"data\": {\"release\": \"$record\"}}" >/dev/null
secret more --from-literal=v='d: other'
wait_equal 60 "x,y config chart other" values
wait_equal 60 "default other" mk 1 -n shop get deployment twice -o 'jsonpath={..env[*].value}'
mk 1 patch helmchart demo --type=merge -p "{\"spec\": {\"set\": null, \"chartContent\": \"$(base64 -w0 repo/*.tgz)\"}}" >/dev/null
mk 1 wait helmchart/demo --for=condition=Ready --timeout=60s >/dev/null
check_equal "$(values)" "config config chart other"
check_equal "$(mk 1 -n shop get secrets -l owner=helm -o name | wc -l)" 3

echo "its end, after that of one of its kinds"
mk 1 delete crd tills.shop.test --timeout=60s >/dev/null
mk 1 delete helmchart demo --timeout=60s >/dev/null
check_fails NotFound values
