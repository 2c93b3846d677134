# The dashboard's screens for Helm releases and HelmCharts.
#
# Tier: full
# Areas: dashboard
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
trap members_finish EXIT
export HELM_CACHE_HOME=$TEST_DIR/h HELM_CONFIG_HOME=$TEST_DIR/h HELM_DATA_HOME=$TEST_DIR/h
mkdir -p chart/templates bin
ln -s "$HELM" bin/helm
PATH=$PWD/bin:$PATH member_start 1
KUBECONFIG=$(member_dir 1)/kubeconfig
k create namespace "$NS"
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\nappVersion: "2.4"\n' >chart/Chart.yaml
echo 'colour: blue' >chart/values.yaml
echo 'Welcome <img src=x onerror=alert(1)>' >chart/templates/NOTES.txt
cat >chart/templates/all.yaml <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  labels: {colour: {{ .Values.colour }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata: {labels: {app: {{ .Release.Name }}}}
    spec: {containers: [{name: web, image: web}]}
---
apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}}
spec: {ports: [{port: 80}]}
YAML
"$HELM" install demo ./chart -n "$NS"
"$HELM" upgrade demo ./chart -n "$NS" --set colour=red
head -c 40M /dev/zero | gzip | base64 -w0 >release
k create secret generic huge --from-file=release
k label secret huge owner=helm name=huge version=1 status=failed
browse helm
check_equal "$("$HELM" get values demo -n "$NS" --all -o json | jq -r .colour)" blue

k delete secret huge
k create serviceaccount guest
k create rolebinding guest --clusterrole=view --serviceaccount="$NS:guest"
mk 1 apply -f - <<YAML
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: managed, namespace: kube-system}
spec: {targetNamespace: $NS, chartContent: $(tar cz chart | base64 -w0)}
YAML
browse helm_chart
