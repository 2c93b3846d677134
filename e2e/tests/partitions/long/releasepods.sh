# A Helm upgrade that loses in a merge stops no pod of the majority, runs its hook once, and keeps the data that it wrote.
#
# Tier: long
# Areas: partitions, pods
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/releases.sh"
NET_OPTIONS=(--disable ingress)
trap net_finish EXIT
net_begin 3
net_cluster_start
mkdir -m 777 marks && mkdir -p chart/templates
printf 'apiVersion: v2\nname: app\nversion: 0.1.0\n' >chart/Chart.yaml
printf 'marks: %s\n' "$PWD/marks" >chart/values.yaml
cat >chart/templates/_pod.tpl <<'YAML'
{{- define "pod" }}
    metadata: {labels: {app: {{ .name }}, version: "{{ .Values.version }}"}}
    spec:
      nodeSelector: {kubernetes.io/hostname: {{ .node }}}
      restartPolicy: {{ .restart }}
      terminationGracePeriodSeconds: 1
      volumes: [{name: m, hostPath: {path: {{ .Values.marks }}}}{{ .volume }}]
      containers:
      - name: c
        image: katena.local/busybox:1
        volumeMounts: [{name: m, mountPath: /m}{{ .mount }}]
        command: [sh, -c, "echo {{ .name }}-{{ .Values.version }} >>/m/starts; {{ .run }}"]
{{- end }}
YAML
cat >chart/templates/all.yaml <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  strategy: {rollingUpdate: {maxUnavailable: 1}}
  selector: {matchLabels: {app: web}}
  template: {{- include "pod" (dict "Values" .Values "name" "web" "node" "node1" "restart" "Always" "run" "exec sleep 3600") }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template: {{- include "pod" (dict "Values" .Values "name" "db" "node" "node3" "restart" "Always" "run" "exec sleep 3600") }}
{{- if eq (int .Values.version) 3 }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: local-path, resources: {requests: {storage: 1Mi}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: post-upgrade}}
spec:
  template: {{- include "pod" (dict "Values" .Values "name" "hook" "node" "node3" "restart" "Never" "run" "echo rows >/d/rows"
    "volume" ", {name: d, persistentVolumeClaim: {claimName: data}}" "mount" ", {name: d, mountPath: /d}") }}
{{- end }}
YAML
starts() { grep -c "^$1$" marks/starts; }
pods() { nk 1 -n app get pods -o json | jq -r '[.items[] | "\(.metadata.labels.app)-\(.metadata.labels.version) \(.status.phase)"] | join(", ")'; }
web_uid() { nk 1 -n app get pods -l app=web -o 'jsonpath={.items[*].metadata.uid}'; }
release_put 1 app 1 --wait
uid=$(web_uid)
wait_for 60 net_merged

net_cut "1 2" 3
wait_equal 60 1 net_acting 3
release_put 1 app 1 --set other=value
release_put 3 app 3
wait_equal 120 1 starts db-3
net_heal
wait_contains 120 "node3: replayed" "$KATENA" chain merges --data-dir "$(net_dir 1)"

wait_equal 120 2 starts db-1
wait_equal 120 "db-1 Running, web-1 Running" pods
check_equal "$(web_uid)" "$uid"
check_equal "$(sort marks/starts | xargs)" "db-1 db-1 db-3 hook-3 web-1"
check_equal "$(nk 1 -n app get replicasets,jobs -o name | wc -l)" 1
check_contains "$(release_conflicts 1 app)" "PersistentVolumeClaim data"
check_equal "$(nk 1 -n app get pvc data -o 'jsonpath={.status.phase}')" Bound
check_equal "$(find "$(net_dir 3)/storage" -name rows -exec cat {} +)" rows
