# Workloads that use a feature, and operations on the cluster. After each operation the application answers with all its rows,
# or the operation was refused with the reason.
#
# Nodes 1 and 2 are servers, 3 is an agent, and 4 is another cluster. A workload has the namespace of its name, and begins on
# node 2 or 3, which the operations act on.
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/mirrored.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
export XDG_CONFIG_HOME=$TEST_DIR/config
exec </dev/null

ROWS=0
ALL_WORKLOADS=(local kept agent-local agent-kept asleep locked migrating subscribed mirrored agent-mirrored)
# shellcheck disable=SC2034 # the seeded test draws from them
ALL_OPERATIONS=(drain shutdown removal upgrade rotation restore undo partition)

on() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
has() { [[ " ${WORKLOADS[*]} " = *" $1 "* ]]; }
has_mirrors() { has mirrored || has agent-mirrored; } # with drbd_stand_in.py
is_pinned() { [[ $1 = *local ]]; }
first_node() { if [[ $1 = agent-* ]]; then echo 3; else echo 2; fi; }

# ---- the application ----

# manifests WORKLOAD: a request with a query appends it as a row, and each gets all rows.
# A row is synced, because a partition that lasts long enough makes a mirrored volume fail over.
manifests() {
    # shellcheck disable=SC2016 # the container's
    local script='mkdir -p /www/cgi-bin; cd /www
        echo "#!/bin/sh
        [ -z \"\$QUERY_STRING\" ] || { echo \$QUERY_STRING >>/data/rows; sync /data/rows; }; echo; cat /data/rows" >cgi-bin/rows
        chmod +x cgi-bin/rows; trap exit TERM; httpd -f -p 8080 & wait'
    jq -n --arg name "$1" --arg node "node$(first_node "$1")" --arg script "$script" '{apiVersion: "v1", kind: "List", items: [
        {apiVersion: "v1", kind: "PersistentVolumeClaim", spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "100Mi"}},
            storageClassName: (if $name | endswith("local") then "local-path" elif $name | endswith("mirrored") then "mirrored" else "kept" end)}},
        {apiVersion: "v1", kind: "Service", spec: {selector: {app: "app"}, ports: [{port: 80, targetPort: 8080}]}},
        {apiVersion: "apps/v1", kind: "Deployment", spec: {selector: {matchLabels: {app: "app"}}, strategy: {type: "Recreate"}, template: {
            metadata: {labels: {app: "app"}, annotations: ({migrating: {"katena.io/move": "Files"}}[$name] // {})},
            spec: {volumes: [{name: "data", persistentVolumeClaim: {claimName: "app"}}],
                affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100,
                    preference: {matchExpressions: [{key: "kubernetes.io/hostname", operator: "In", values: [$node]}]}}]}},
                containers: [{name: "c", image: "katena.local/busybox:1", command: ["sh", "-c", $script],
                    readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}, volumeMounts: [{name: "data", mountPath: "/data"}]}]}}}}
        ] | map(.metadata = {name: "app", namespace: $name})}'
}

# request NODE WORKLOAD [ROW]
request() {
    local address
    address=$(nk "$(($1 == 2 ? 2 : 1))" -n "$2" get service app -o 'jsonpath={.spec.clusterIP}') &&
        in_net "$1" curl -sSf -m 20 --noproxy '*' "http://$address/cgi-bin/rows?${3:-}"
}

# A row whose request has failed may have been written, so each is sent once, after the application has answered.
add_row() {
    echo "row$((++ROWS))" >>"$2.rows"
    check_equal "$(request "$1" "$2" "row$ROWS")" "$(<"$2.rows")"
}

# check_serves WORKLOAD...: with all rows, and takes one more.
check_serves() {
    local name
    for name in "$@"; do
        wait_equal 180 "$(<"$name.rows")" request 1 "$name"
        add_row 1 "$name"
    done
}

movable() {
    local name
    for name in "${WORKLOADS[@]}"; do is_pinned "$name" || echo "$name"; done
}

# ---- the workloads ----

subscribe() {
    local identity
    local NET_OPTIONS=(--control-plane-only)
    net_spawn 4
    net_wait_ready 4
    identity=$(on 1 link add office --identity "$(on 4 link identity)" --url https://10.99.0.4:6443 --poll-interval 1s |
        grep -o 'katena1:[^ ]*')
    on 4 link add shop --identity "$identity" >/dev/null
    nk 4 create namespace subscribed
    manifests subscribed | nk 4 create -f -
    nk 4 -n subscribed create -f - <<<"{apiVersion: katena.io/v1alpha1, kind: LinkExport, metadata: {name: app}, spec: {links: [shop],
        resources: [{resource: persistentvolumeclaims}, {resource: services}, {group: apps, resource: deployments}]}}"
    nk 1 -n subscribed create serviceaccount deployer
    nk 1 -n subscribed create rolebinding deployer --clusterrole edit --serviceaccount subscribed:deployer
    nk 1 -n subscribed create -f - <<<"{apiVersion: katena.io/v1alpha1, kind: LinkSubscription, metadata: {name: app},
        spec: {link: office, export: subscribed/app, serviceAccountName: deployer}}"
}

workload_create() {
    nk 1 create namespace "$1"
    if [ "$1" = subscribed ]; then subscribe; else manifests "$1" | nk 1 create -f -; fi
    : >"$1.rows"
}

workload_finish() {
    case $1 in
    asleep) nk 1 -n asleep annotate deployment app katena.io/idle-after=2s ;;
    locked)
        "$KATENA" key create owner >/dev/null
        on 1 lock -n locked deployment/app --key owner --yes
        on 1 lock -n locked pvc/app --key owner --yes
        ;;
    esac
}

# Brings the workloads into the state that they are named after, just before an operation.
workloads_prepare() {
    if has asleep; then
        nk 1 -n asleep wait --for=condition=Asleep --timeout=180s deployment/app
        wait_equal 120 "" nk 1 -n asleep get pods -o name
    fi
    if has migrating; then
        wait_for 120 nk 1 -n migrating wait --for=condition=Kept pvc/app --timeout 5s
        nk 1 -n migrating create -f - <<<"{apiVersion: katena.io/v1alpha1, kind: Move, metadata: {generateName: app-},
            spec: {pod: $(nk 1 -n migrating get pods -o 'jsonpath={.items[0].metadata.name}'), mode: Files}}"
    fi
}

# The features have survived, too.
check_features() {
    if has asleep; then nk 1 -n asleep wait --for=condition=Asleep --timeout=180s deployment/app; fi
    if has locked; then check_fails "locked by" nk 1 -n locked label deployment app a=b; fi
    if has subscribed; then
        nk 4 -n subscribed label service app after=yes
        wait_equal 120 yes nk 1 -n subscribed get service app -o 'jsonpath={.metadata.labels.after}'
    fi
    if has migrating; then wait_equal 180 "" unfinished_moves; fi
}

unfinished_moves() { nk 1 get moves -A -o json | jq -r '.items[] | select(.status.phase | IN("Succeeded", "Failed") | not) | .metadata.name'; }

# ---- the operations ----

drain_both() { nk 1 drain node2 node3 --timeout 300s; }

operation_drain() {
    drain_both
    # shellcheck disable=SC2046 # names
    check_serves $(movable)
    nk 1 uncordon node2 node3
}

operation_shutdown() {
    local i
    for i in 3 2; do
        kill -PWR "$(net_pid $i)"
        wait_for 120 eval "! net_alive $i"
        ! has_mirrors || in_net $i bin/drbd-test off
    done
    net_node_start 2
    net_agent_spawn 3
}

operation_removal() {
    local name i
    drain_both
    for name in "${WORKLOADS[@]}"; do
        is_pinned "$name" || continue
        check_fails "$name/app" on 1 node remove "node$(first_node "$name")"
        nk 1 uncordon "node$(first_node "$name")"
        check_serves "$name"
        nk 1 delete namespace "$name"
    done
    mapfile -t WORKLOADS < <(movable)
    drain_both
    for i in 3 2; do wait_for 180 on 1 node remove "node$i"; done
}

# replace_all PROGRAM NODE...
replace_all() {
    local i
    for i in "${@:2}"; do
        net_end "$i" TERM
        NET_PROGRAMS[i]=$1
        if [ "$i" = 3 ]; then net_agent_spawn 3; else net_node_start "$i"; fi
    done
    wait_equal 120 2 net_acting 1
    wait_for 120 nk 1 get --raw /api/v1/nodes/node3/proxy/healthz
}

containers() {
    nk 1 get pods -A -o json | jq -c '[.items[] | select(.metadata.namespace | IN("asleep", "migrating") | not) |
        .status.containerStatuses[] | [.containerID, .restartCount]]'
}

# From the newest release, back to it, and for good.
operation_upgrade() {
    local before
    before=$(containers)
    replace_all "$KATENA" 2 1 3
    check_serves "${WORKLOADS[@]}"
    replace_all "$(release_build "$RELEASE_NEWEST")" 3 2 1
    check_serves "${WORKLOADS[@]}"
    replace_all "$KATENA" 2 1 3
    wait_for 120 on 1 upgrade finish
    wait_contains 120 AgentVolumeCopies nk 1 get node node3 -o 'jsonpath={.status.declaredFeatures}'
    check_serves "${WORKLOADS[@]}"
    check_equal "$(containers)" "$before"
}

operation_rotation() {
    on 1 node rotate-sealing-key
    on 2 node rotate-keys
    on 1 certificate rotate-ca
    wait_equal 180 2 net_acting 1
}

# delete_and COMMAND: deletes each workload's namespace, and calls the command with its name.
delete_and() {
    local name
    for name in "${WORKLOADS[@]}"; do
        if [ "$name" = locked ]; then
            check_fails "locked" nk 1 delete namespace locked
        else
            nk 1 delete namespace "$name" --timeout 180s
            "$1" "$name"
        fi
    done
}

restore_namespace() { on 1 restore -n "$1" --yes; }
undo_deletion() { on 1 undo "namespace/$1" --yes; }

operation_restore() {
    wait_for 120 on 1 backup now
    wait_for 120 on 2 backup now
    delete_and restore_namespace
}

operation_undo() { delete_and undo_deletion; }

mirror_links() {
    local i
    for i in 1 2 3; do ! has_mirrors || in_net $i bin/drbd-test "$1"; done
}

# A mirrored volume is suspended meanwhile.
operation_partition() {
    local name
    net_cut "1 4" 2 3
    mirror_links cut
    wait_equal 120 1 net_acting 1
    wait_equal 120 1 net_acting 2
    wait_equal 120 none net_agent_server 3
    for name in "${WORKLOADS[@]}"; do
        [[ $name = asleep || $name = migrating || $name = *mirrored ]] || add_row "$(first_node "$name")" "$name"
    done
    net_heal
    mirror_links heal
    wait_equal 180 2 net_acting 1
}

# combine OPERATION WORKLOAD...
combine() {
    local name i
    WORKLOADS=("${@:2}")
    if [ "$1" = upgrade ]; then # the earlier release has no such class
        mapfile -t WORKLOADS < <(printf '%s\n' "${WORKLOADS[@]}" | sed 's/mirrored$/kept/' | sort -u)
    fi
    ! has_mirrors || stand_in_install 3
    mkdir backup
    NET_OPTIONS=(--disable ingress --backup "$TEST_DIR/backup" --backup-key none)
    [ "$1" != upgrade ] || for i in 1 2 3; do NET_PROGRAMS[i]=$(release_build "$RELEASE_NEWEST"); done
    net_begin 4
    for i in 1 2; do
        net_give_busybox $i
        net_node_start $i
    done
    wait_equal 120 2 net_acting 1
    [ "$1" != upgrade ] || wait_for 120 in_net 1 "${NET_PROGRAMS[1]}" upgrade finish --data-dir "$(net_dir 1)"
    net_agent_start 3
    for name in "${WORKLOADS[@]}"; do workload_create "$name"; done
    for name in "${WORKLOADS[@]}"; do wait_for 180 request 1 "$name"; done
    check_serves "${WORKLOADS[@]}"
    for name in "${WORKLOADS[@]}"; do workload_finish "$name"; done
    workloads_prepare
    echo "the operation: $1"
    "operation_$1"
    check_serves "${WORKLOADS[@]}"
    check_features
}
