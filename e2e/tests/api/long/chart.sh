# A chart as operators have them: a definition in crds/, an object of it, hooks that run, and tests that pass and fail.
#
# Tier: long
# Areas: api, controllers
export HELM_CACHE_HOME=$TEST_DIR/h HELM_CONFIG_HOME=$TEST_DIR/h HELM_DATA_HOME=$TEST_DIR/h
trap 'k delete crd dials.chart.example.com --ignore-not-found' EXIT
helm() { "$HELM" -n "$NS" "$@" --timeout 120s; }
mkdir -p chart/crds chart/templates
echo '{apiVersion: v2, name: dials, version: 1.0.0}' >chart/Chart.yaml
echo '{level: 1, hook: "true", test: "true"}' >chart/values.yaml
cat >chart/crds/dials.yaml <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: dials.chart.example.com}
spec:
  group: chart.example.com
  scope: Namespaced
  names: {plural: dials, kind: Dial}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {level: {type: integer, maximum: 10}}}}}
YAML
cat >chart/templates/all.yaml <<'YAML'
apiVersion: chart.example.com/v1
kind: Dial
metadata: {name: volume}
level: {{ .Values.level }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: hook
  annotations: {helm.sh/hook: "pre-install,pre-upgrade,pre-delete", helm.sh/hook-delete-policy: "hook-succeeded,before-hook-creation"}
spec:
  backoffLimit: 0
  template:
    spec: {restartPolicy: Never, containers: [{name: c, image: "katena.local/busybox:1", command: ["{{ .Values.hook }}"]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: test, annotations: {helm.sh/hook: test}}
spec:
  restartPolicy: Never
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "echo level {{ .Values.level }}; {{ .Values.test }}"]}]
YAML
level() { k get dial volume -o 'jsonpath={.level}'; }

helm install dials chart --wait
check_contains "$(helm test dials --logs)" "level 1"

echo "a hook that fails, or the schema, stops an upgrade"
check_fails "pre-upgrade hooks failed" helm upgrade dials chart --set level=2,hook=false
check_fails "should be less than or equal to 10" helm upgrade dials chart --set level=11
check_equal "$(level)" 1

helm upgrade dials chart --set level=3,test=false --wait
check_equal "$(level)" 3
check_fails "Failed" helm test dials
helm uninstall dials --wait
check_no_output k get dials,jobs,secrets -o name
