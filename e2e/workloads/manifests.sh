# The objects of schedule.sh. A FILTER is a program of jq.

# pod_spec MODE FILTER: runs container.sh.
pod_spec() {
    jq -cn --arg shared "$TEST_DIR/shared" --arg mode "$1" --argjson toleration "${TOLERATION:-null}" '
        def field($name; $path): {name: $name, valueFrom: {fieldRef: {fieldPath: $path}}};
        def prefer($node): .affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution = [{weight: 100,
            preference: {matchExpressions: [{key: "kubernetes.io/hostname", operator: "In", values: ["node\($node)"]}]}}];
        def pin($node): .nodeSelector = {"kubernetes.io/hostname": "node\($node)"};
        {
            terminationGracePeriodSeconds: 2,
            tolerations: [$toleration | values | {key: "node.kubernetes.io/unreachable", operator: "Exists",
                effect: "NoExecute", tolerationSeconds: .}],
            volumes: [{name: "shared", hostPath: {path: $shared}}],
            containers: [{
                name: "c", image: "katena.local/busybox:1", command: ["sh", "/shared/container.sh", $mode],
                env: [field("NODE"; "spec.nodeName"), field("POD"; "metadata.name"), field("APP"; "metadata.labels['\''app'\'']")],
                volumeMounts: ([{name: "shared", mountPath: "/shared"}] +
                    [select($mode == "database") | {name: "data", mountPath: "/data"}])
            }]
        } | '"$2"
}

# workload KIND NAME SPEC [FILTER]
workload() {
    jq -cn --arg kind "$1" --arg name "$2" --argjson spec "$3" '
        {metadata: {labels: {app: $name}}, spec: $spec} as $template |
        {template: ($template | .spec.restartPolicy = "Never"), backoffLimit: 0} as $job |
        {kind: $kind, metadata: {name: $name, labels: {app: $name}}} + ({
            Pod: {apiVersion: "v1", spec: $spec},
            Job: {apiVersion: "batch/v1", spec: $job},
            CronJob: {apiVersion: "batch/v1", spec: {schedule: "* * * * *", concurrencyPolicy: "Forbid", jobTemplate: {spec: $job}}}
        }[$kind] // {apiVersion: "apps/v1", spec: {selector: {matchLabels: {app: $name}}, template: $template}}) | '"${4:-.}"
}

# database NAME CLASS FILTER
database() {
    workload StatefulSet "$1" "$(pod_spec database "$3")" '.spec.volumeClaimTemplates = [{metadata: {name: "data"},
        spec: {storageClassName: "'"$2"'", accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1Gi"}}}}]'
}

# A chart whose two objects have to be of one version.
write_chart() {
    local name
    mkdir -p chart/templates
    printf 'apiVersion: v2\nname: app\nversion: 0.1.0\n' >chart/Chart.yaml
    for name in first second; do
        printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {version: "{{.Values.version}}"}\n' $name \
            >chart/templates/$name.yaml
    done
}
