# Helm releases on the nodes of netns.sh. Each has a namespace of its name. Version V of the chart has the ConfigMaps
# "app" and "only-V", a Deployment, a ClusterRole, and the hook "hook-V". With the value "migrations", an upgrade first
# waits for a Job with so many completions.

release_chart() {
    mkdir -p chart/templates
    printf 'apiVersion: v2\nname: app\nversion: 0.1.0\n' >chart/Chart.yaml
    cat >chart/templates/all.yaml <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data: {version: "{{ .Values.version }}", "key-{{ .Values.version }}": set}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: "only-{{ .Values.version }}"}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: "hook-{{ .Values.version }}"
  labels: {hook: "yes"}
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "{{ .Release.Name }}-{{ .Values.version }}", labels: {release: "{{ .Release.Name }}"}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: "web:{{ .Values.version }}"}]}
{{- if hasKey .Values "migrations" }}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-upgrade}}
spec:
  completions: {{ .Values.migrations }}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: migrate}]}}
{{- end }}
YAML
}

# helm_at I COMMAND RELEASE [ARGUMENT...]
helm_at() {
    "$HELM" --kubeconfig "$(net_config "$1")" -n "$3" "${@:2}"
}

# release_put I RELEASE VERSION [OPTION...]
release_put() {
    helm_at "$1" upgrade "$2" chart --install --create-namespace --set "version=$3" "${@:4}" >/dev/null
}

# What node $1 has of release $2, but for hooks.
release_objects() {
    {
        nk "$1" -n "$2" get configmaps,deployments -l app.kubernetes.io/managed-by=Helm -o json
        nk "$1" get clusterroles -l "release=$2" -o json
    } | jq -rs '[.[].items[] | .metadata.name, (.data // {} | keys[]), .data.version, .spec.template.spec.containers[0].image
        | values] | join(" ")'
}

# release_check I RELEASE VERSION: that one is installed, all of it and nothing else, and Helm says so.
release_check() {
    check_equal "$(release_objects "$1" "$2")" "app key-$3 version $3 only-$3 web web:$3 $2-$3"
    check_equal "$("$HELM" --kubeconfig "$(net_config "$1")" -n "$2" get values "$2" -o json | jq .version)" "$3"
    check_equal "$(helm_at "$1" history "$2" -o json | jq '[.[] | select(.status == "deployed")] | length')" 1
}

release_check_gone() {
    check_no_output release_objects "$1" "$2"
    check_no_output nk "$1" -n "$2" get secrets,configmaps -l owner=helm -o name
}

release_conflicts() {
    nk "$1" -n "$2" get conflicts -o 'jsonpath={range .items[*]}{.reason}{"\n"}{end}'
}

# No node has anything left to replay.
net_merged() {
    local i
    for i in $(seq "$NET_COUNT"); do
        nk "$i" get --raw /katena/v1/status | jq -e '.orphans == 0 and .live == .validators' >/dev/null || return 1
    done
    net_agree
}
