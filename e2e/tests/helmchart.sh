# A HelmChart is installed by Helm, follows its values, tells what fails, and takes its release along when it goes.
export HELM_CACHE_HOME=$TEST_DIR/h HELM_CONFIG_HOME=$TEST_DIR/h HELM_DATA_HOME=$TEST_DIR/h
mkdir -p chart/templates repo bin
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\n' >chart/Chart.yaml
cat >chart/templates/all.yaml <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {all: "{{ .Values.a }} {{ .Values.b }} {{ .Values.c }} {{ required "d is needed" .Values.d }}"}
YAML
tar czf repo/demo-0.1.0.tgz chart
"$HELM" repo index repo
(cd repo && exec python3 -c '
import http.server as h
class Repository(h.SimpleHTTPRequestHandler):
    def do_GET(self):
        super().do_GET() if self.headers["Authorization"] == "Basic YTpi" else self.send_error(401)
h.HTTPServer(("127.0.0.1", 18010), Repository).serve_forever()' 2>/dev/null) &
repository=$!
trap 'kill $repository; members_finish' EXIT

ready() { mk 1 get helmchart demo -o "jsonpath={.status.conditions[?(@.type=='Ready')].$1}"; }
says() { ready message | grep -q "$1"; }
values() { mk 1 -n shop get configmap demo -o 'jsonpath={.data.all}'; }
secret() { mk 1 create secret generic "$@" --dry-run=client -o yaml | mk 1 apply -f - >/dev/null; }

echo "without Helm"
printf '#!/bin/sh\nPATH=%s exec %s "$@"\n' "$TEST_DIR/bin" "$KATENA" >katena && chmod +x katena
KATENA=$TEST_DIR/katena member_start 1
secret login --from-literal=username=a --from-literal=password=wrong
mk 1 apply -f - >/dev/null <<YAML
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: demo}
spec:
  chart: demo
  repo: http://127.0.0.1:18010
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
secret login --from-literal=username=a --from-literal=password=b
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
secret more --from-literal=v='d: other'
wait_equal 60 "x,y config chart other" values
mk 1 patch helmchart demo --type=merge -p "{\"spec\": {\"set\": null, \"chartContent\": \"$(base64 -w0 repo/*.tgz)\"}}" >/dev/null
mk 1 wait helmchart/demo --for=condition=Ready --timeout=60s >/dev/null
check_equal "$(values)" "config config chart other"
check_equal "$(mk 1 -n shop get secrets -l owner=helm -o name | wc -l)" 3

echo "its end"
mk 1 delete helmchart demo --timeout=60s >/dev/null
check_fails NotFound values
