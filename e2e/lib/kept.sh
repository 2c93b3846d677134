# What the tests of replicated volumes share: a cluster, a class that is quick, and a StatefulSet "db" with the
# claim data-db-0.
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--node-monitor-grace-period 2s)

# kept_begin COUNT ARCHIVE
kept_begin() {
    local i
    net_begin "$1"
    for i in $(seq "$1"); do
        mkdir -p "$(net_dir "$i")/images"
        ln -s "$2" "$(net_dir "$i")/images/"
        net_node_start "$i"
    done
    wait_equal 120 "$1" net_acting 1
    kept_class
}

# Before the servers start: they make backups into ./backup.
backups_configure() {
    mkdir backup
    printf 'backup: %s\nbackup-key: "%s"\n' "$TEST_DIR/backup" "$("$KATENA" backup key)" >config.yaml
    export KATENA_CONFIG=$TEST_DIR/config.yaml
}

kept_class() {
    nk 1 create -f - <<EOF
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: quick}
provisioner: katena.io/kept
volumeBindingMode: WaitForFirstConsumer
parameters: {every: 2s, failoverAfter: 1s}
EOF
}

# kept_set IMAGE USER SCRIPT. Only an eviction lets the volume go, so a node that is merely slow keeps it.
kept_set() {
    nk 1 create -f - <<EOF
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      hostNetwork: true
      securityContext: {runAsUser: $2}
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: ${TOLERATED:-300}}]
      containers: [{name: db, image: "$1", command: [sh, -c, "$3"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: ${CLASS:-quick}, accessModes: [${MODE:-ReadWriteOnce}], resources: {requests: {storage: ${SIZE:-1Gi}}}}
EOF
}

# All of these ask node $1.
runs_on() { nk "$1" get pod db-0 -o json | jq -er 'select(.status.containerStatuses[0].ready and (.metadata.deletionTimestamp | not)) | .spec.nodeName[4:]'; }
runs_elsewhere() { local at; at=$(runs_on "$1") && [ "$at" != "$2" ]; }
db_exec() { nk "$1" exec db-0 -- "${@:2}"; }
in_db() { db_exec "$1" sh -c "$2"; }
told() { nk "$1" events --for pvc/data-db-0 | grep "$2"; }
copies() { nk "$1" get pv -l '!katena.io/left-by' -o json | jq -c '.items[].metadata.annotations["katena.io/copies"] // empty | fromjson | [.on[].number]'; }
# copied I COUNT NUMBER: so many nodes have a copy that is newer than that.
copied() { copies "$1" | jq -es "[.[][] | select(. > $3)] | length == $2"; }
newest_copy() { copies "$1" | jq max; }
# left I NODE: the directories of the claims into which a node has set data aside.
left() { nk "$1" get pv -l katena.io/left-by -o json | jq -er ".items[] | select(.status.phase == \"Bound\") | .spec.local.path | select(contains(\"/node$2/\"))"; }
left_file() { cat "$(left "$1" "$2")/$3"; }

volume() { "$KATENA" volume "${@:2}" --kubeconfig "$(net_config "$1")"; }
retained_count() { volume "$1" list -o json | jq '[.items[].retained[] | select(.claim)] | length'; }
retention_conflicts() { nk "$1" get conflicts -A -o json | jq '[.items[] | select(.metadata.name | startswith("retained-volume."))] | length'; }
db_container() { nk "$1" get pod db-0 -o json | jq -er 'select(.metadata.deletionTimestamp | not) | .status.containerStatuses[0].containerID'; }
# run_with I NAME SCRIPT CLAIM...: a pod runs the script to its end on node I, with each claim at /CLAIM.
run_with() {
    local server=$1
    [ -e "$(net_config "$1")" ] || server=1 # an agent has none
    jq -n --arg node "node$1" --arg name "$2" --arg script "$3" '{apiVersion: "v1", kind: "Pod", metadata: {name: $name}, spec: {
        restartPolicy: "Never", hostNetwork: true, nodeSelector: {"kubernetes.io/hostname": $node},
        volumes: [$ARGS.positional[] | {name: ., persistentVolumeClaim: {claimName: .}}],
        containers: [{name: "c", image: "katena.local/busybox:1", command: ["sh", "-c", $script],
            volumeMounts: [$ARGS.positional[] | {name: ., mountPath: "/\(.)"}]}]}}' --args "${@:4}" | nk "$server" create -f -
    wait_equal 120 Succeeded nk "$server" get pod "$2" -o 'jsonpath={.status.phase}'
}
