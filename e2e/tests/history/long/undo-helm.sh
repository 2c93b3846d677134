# katena undo with Helm: claims, hooks, a revision that is not the latest, and a HelmChart.
#
# Tier: long
# Areas: history
. "$ROOT/e2e/lib/undo.sh"
mkdir -p chart/templates bin
printf 'apiVersion: v2\nname: notes\nversion: 0.1.0\n' >chart/Chart.yaml
printf 'color: red\nsize: small\nhook: false\nclaim: notes\n' >chart/values.yaml
cat >chart/templates/all.yaml <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: notes}
data: {color: {{ .Values.color }}, size: {{ .Values.size }} }
---
apiVersion: v1
kind: Secret
metadata: {name: notes}
stringData: {password: p{{ randAlphaNum 16 }} }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ .Values.claim }} }
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes}
spec:
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, 1d], env: [{name: COLOR, value: {{ .Values.color }} }],
        volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: {{ .Values.claim }} }}]
{{- if .Values.hook }}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: "pre-install,pre-upgrade,test"}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "katena.local/busybox:1", command: [echo, {{ .Values.color }}]}]}}}
{{- end }}
YAML
h() { HOME=$TEST_DIR "$HELM" -n "$NS" "$@"; }
revisions() { h history notes -o json | jq -r 'map(.status) | join(" ")'; }
# shellcheck disable=SC2016 # of the container
state() { k exec deploy/notes -- sh -c 'echo $COLOR $(cat /data/note)'; }

h install notes ./chart --set hook=true --wait
k exec deploy/notes -- sh -c 'echo kept >/data/note'

echo "a test is not part of the install"
h test notes
check_output_lacks Deployment undo --dry-run

echo "an upgrade is undone without running its hook again"
h upgrade notes ./chart --reuse-values --set color=green --wait
hook=$(field job/migrate '{.metadata.uid}')
undo -n "$NS" deployment/notes
wait_equal 120 "red kept" state
check_equal "$(revisions) $(field job/migrate '{.metadata.uid}')" "deployed $hook"

echo "an earlier revision is undone, and the later one stays deployed"
h upgrade notes ./chart --reuse-values --set color=green
second=$(last_change)
h upgrade notes ./chart --reuse-values --set size=large
check_fails "the release has a later revision" undo "$second"
check_equal "$(revisions) $(field configmap/notes '{.data.color} {.data.size}')" "superseded superseded deployed red large"

echo "an uninstall is undone with the data"
h uninstall notes
undo
wait_equal 120 "red kept" state
h uninstall notes --keep-history
undo
wait_equal 120 "red kept" state
check_equal "$(revisions)" "superseded superseded deployed"

echo "a HelmChart comes back with the data and the generated password of its release"
ln -s "$HELM" bin/helm
node_end TERM
PATH=$TEST_DIR/bin:$PATH node_start
k create -f - <<YAML
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: notes}
spec: {chartContent: $(tar cz chart | base64 -w0), set: {color: blue}}
YAML
wait_equal 120 "blue kept" state
k wait --for=condition=Ready helmchart/notes --timeout=120s
password=$(k get secret notes -o 'jsonpath={.data.password}')
k delete helmchart notes
undo
k wait --for=condition=Ready helmchart/notes --timeout=120s
wait_equal 120 "blue kept" state
check_equal "$(k get secret notes -o 'jsonpath={.data.password}')" "$password"

echo "one that finds only a part of its release creates the rest, and keeps the password too, even if its first try fails"
k get helmchart notes -o json | jq '{apiVersion, kind, metadata: {name: "notes"}, spec}' >chart.json
k patch helmchart notes --type merge -p '{"metadata": {"finalizers": null}}'
k delete helmchart/notes configmap/notes
k create quota none --hard=configmaps=0
k wait --for='jsonpath={.status.hard.configmaps}=0' quota/none --timeout=60s
k create -f chart.json
k wait --for=condition=Failed helmchart/notes --timeout=120s
check_contains "$(field helmchart/notes '{.status.conditions[*].message}')" "exceeded quota"
k delete quota none
k wait --for=condition=Ready helmchart/notes --timeout=120s
k get configmap notes
check_equal "$(k get secret notes -o 'jsonpath={.data.password}')" "$password"

echo "so does the claim that other values have renamed"
k patch helmchart notes --type merge -p '{"spec": {"set": {"claim": "other"}}}'
k wait --for=delete pvc/notes --timeout=120s
undo
wait_equal 120 "blue kept" state
k delete helmchart notes
