# Takes workloads through partitions that are drawn from a seed, and has check.py judge their containers and disks.
#
#   schedule_run NODES POLICY ROUNDS; schedule_run_sizes POLICY
#
#   SEED=N        draws the schedule again that printed this seed
#   STOCK=1       leaves all timers as they are, so a round takes some eight minutes
#   FAULTS=...    of dead-switch, power-cut, slow-link, wrong-clock, disk-stall and damage, those that may be
#                 drawn; all by default
#   OUTAGE=N      every heal has a power cut, of so many seconds; with 15 the other nodes take pods and volumes over
#   KEEP_LOGS=DIR keeps the last cluster's logs, records, objects and rows; those of a failure go to FAILURE_LOGS otherwise
#   ELECTOR=PATH  the program of test/elector, of which each node gets one
. "$ROOT/e2e/lib/faults.sh"
. "$ROOT/e2e/workloads/manifests.sh"

SEED=${SEED:-$RANDOM}
FAULTS=${FAULTS-dead-switch power-cut slow-link wrong-clock disk-stall damage}
PATIENCE=180 # seconds for what is due at once
ELECTORS=()
CRASHES_EXPECTED=$TEST_DIR/crashes-expected

record() {
    local now
    read -r now _ </proc/uptime
    echo "$now $*" >>shared/records
}

# one_in N [FAULT]
one_in() {
    ((RANDOM % $1 == 0)) && [[ " $FAULTS " = *" ${2:-}"* ]]
}

helm_at() {
    "$HELM" --kubeconfig "$(net_config "$1")" "${@:2}" >/dev/null
}

# judge STAGE SECONDS: a violation fails at once. What is still to come is waited for.
judge() {
    local deadline=$((SECONDS + $2)) rc verdict
    while :; do
        rc=0
        [ "$1" != healed ] || nk 1 get pods,jobs,pv,namespaces -A -o json >objects.json || true
        verdict=$(python3 "$ROOT/e2e/workloads/check.py" "$1" 2>&1) || rc=$?
        [ $rc != 0 ] || break
        [ $rc != 1 ] || violated "round $round, $1: $verdict"
        ((rc == 3 && SECONDS < deadline)) || fail "round $round, $1: $verdict"
        sleep 2
    done
    [ -z "$verdict" ] || echo "$verdict"
}

start_cluster() {
    NET_OPTIONS=(--disable "ingress,dns" --partition-policy "$POLICY")
    [ -n "${STOCK:-}" ] || NET_OPTIONS+=(--node-monitor-grace-period 3s)
    net_begin "$1"
    if one_in 2 slow-link; then
        echo "node $1 is behind a slow link"
        net_far "$1" 150
    fi
    sick=$((RANDOM % $1 + 1))
    if one_in 1 wrong-clock; then clock_attach "$sick"; fi
    if one_in 1 disk-stall; then disk_attach "$sick"; fi
    net_cluster_start
    check_no_match "partition policy .* not in force" node*.log
}

# run_elector I: starts it again whenever it has lost the Lease, until SIGTERM.
run_elector() {
    trap 'kill $!; exit' TERM
    while :; do
        "$ELECTOR" "$(net_config "$1")" "node$1" &
        wait $! || sleep 1
    done
}

start_workloads() {
    local i times='every: 3s, failoverAfter: 5s'
    [ -z "${STOCK:-}" ] || times=
    nk 1 create -f - >/dev/null <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: replicated}
provisioner: katena.io/kept
volumeBindingMode: WaitForFirstConsumer
parameters: {copies: "3", $times}
YAML
    {
        workload Deployment web "$(pod_spec serve .)" ".spec.replicas = $NET_COUNT"
        workload CronJob tick "$(pod_spec once .)"
        database local local-path "prefer($NET_COUNT)"
        for i in $(seq "$NET_COUNT"); do database "kept$i" replicated "prefer($i)"; done
    } | nk 1 create -f - >/dev/null
    write_chart
    helm_at 1 install app chart --set version=0
    [ -n "${ELECTOR:-}" ] || return 0
    for i in $(seq "$NET_COUNT"); do
        run_elector "$i" >>shared/records 2>>"elector$i.log" &
        ELECTORS+=($!)
    done
    record expect leader
}

# create_at I NAMESPACE APP: the object on standard input.
create_at() {
    nk "$1" -n "$2" create -f - >/dev/null
    record expect "$3"
}

# What each round has anew. Node $tenant has two namespaces with a database each.
# The condition Kept needs only one replica, but each side of a partition needs its own.
replica_count() {
    nk 1 get pv "$(nk 1 get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o json |
        jq '.metadata.annotations["katena.io/copies"] | fromjson | .on | length'
}

prepare_round() {
    local i name
    tenant=$((RANDOM % NET_COUNT + 1))
    for i in $(seq "$NET_COUNT"); do
        workload Job "job$round-$i" "$(pod_spec job "prefer($i)")" | create_at 1 default "job$round-$i"
    done
    workload Pod "bare$round" "$(pod_spec serve "pin($tenant)")" | create_at 1 default "bare$round"
    for name in "recreated$round" "deleted$round"; do
        nk 1 create namespace "$name" >/dev/null
        database "$name" local-path "pin($tenant)" | create_at 1 "$name" "$name"
    done
    judge running $PATIENCE
    for i in $(seq "$NET_COUNT"); do nk 1 wait --for=condition=Kept "pvc/data-kept$i-0" --timeout=600s >/dev/null; done
    for i in $(seq "$NET_COUNT"); do wait_equal 600 $((NET_COUNT - 1)) replica_count "data-kept$i-0"; done
}

# Sets sides, and witness: whether they reach the gateway.
draw_partition() {
    local i first=() second=()
    if one_in 4 dead-switch; then
        mapfile -t sides < <(seq "$NET_COUNT")
        witness=no
        return
    fi
    until [ ${#first[@]} != 0 ] && [ ${#second[@]} != 0 ]; do
        first=() second=()
        for i in $(seq "$NET_COUNT"); do if one_in 2; then first+=("$i"); else second+=("$i"); fi; done
    done
    sides=("${first[*]}" "${second[*]}")
    witness=yes
}

partition() {
    local side
    draw_partition
    echo "round $round: $(printf '[%s] ' "${sides[@]}")with witness: $witness"
    record partition $witness "${sides[@]// /,}"
    if [ $witness = yes ]; then net_cut "${sides[@]}"; else net_switch_off; fi
    for side in "${sides[@]}"; do wait_equal $PATIENCE "$(wc -w <<<"$side")" net_acting "${side%% *}"; done
    record noticed
}

# keeps_time_despite SECONDS: the sick node has agreed with the others to ignore a jump of years in that direction.
keeps_time_despite() {
    local last
    last=$(sed -n "s/.*clock: the host's clock is off by \([-+][0-9]*\) s.*/\1/p" "node$sick.log" | tail -n 1)
    ((2 * ${last:-0} / $1 >= 1))
}

# Each is short enough that no pod has to be replaced for it.
fail_host() {
    local year=$((366 * 86400)) offset
    local offsets=(30 -30 -86400 $((10 * year)) $((60 - EPOCHSECONDS)))
    if one_in 1 wrong-clock; then
        echo "round $round: the clock of node $sick jumps"
        offset=${offsets[RANDOM % ${#offsets[@]}]}
        clock_set "$sick" "$offset"
        # A node that is cut off before then follows its clock, and renews its certificates for a date that clients reject.
        ((${offset#-} < year)) || wait_for $PATIENCE keeps_time_despite "$offset"
    fi
    if one_in 2 disk-stall; then
        echo "round $round: the disk of node $sick stalls"
        disk_stall "$sick"
        sleep 2.5
        disk_resume "$sick"
    fi
    wait_equal $PATIENCE "$NET_COUNT" net_acting "$sick"
}

# Between rounds: a node that is damaged and cut off cannot repair itself, and is down. A start verifies the state.
damage_host() {
    one_in 2 damage || return 0
    touch "$CRASHES_EXPECTED"
    for _ in 1 2 3 4 5; do disk_damage "$sick" $RANDOM; done
    net_end "$sick" KILL
    net_node_start "$sick"
    wait_equal $PATIENCE "$NET_COUNT" net_acting "$sick"
}

# check_write I HAS_QUORUM: whether writes are accepted there, and that the user is told what they are worth.
check_write() {
    local write=(nk "$1" create configmap "write$round-$1") said
    if [ "$2" = no ] && [ "$POLICY" = Strict ]; then
        check_fails "Strict accepts writes only on the majority" "${write[@]}"
        return 1
    fi
    said=$("${write[@]}" 2>&1) || fail "node $1 refuses a write: $said"
    if [ "$2" = no ]; then check_contains "$said" Warning; else check_lacks "$said" Warning; fi
}

recreate_namespace() {
    local name=recreated$round
    record delete "$name"
    nk "$1" delete namespace "$name" --timeout=${PATIENCE}s >/dev/null
    nk "$1" create namespace "$name" >/dev/null
    database "$name-again" local-path "pin($tenant)" | create_at "$1" "$name" "$name-again"
}

# create_irreversible I NAME: without a quorum the pod is created, but the request gets no answer.
create_irreversible() {
    workload Pod "$2" "$(pod_spec serve .)" '.metadata.annotations["katena.io/commit"] = "irreversible"' |
        nk "$1" create --request-timeout=3s -f - || nk "$1" get pod "$2"
}

# What users do on one side.
use_side() {
    local i=${1%% *} quorum=no
    (($(wc -w <<<"$1") * 2 <= NET_COUNT)) || quorum=yes
    check_write "$i" $quorum || return 0
    workload Pod "made$round-$i" "$(pod_spec serve .)" | create_at "$i" default "made$round-$i"
    workload Job "cleared$round-$i" "$(pod_spec once .)" '.spec.ttlSecondsAfterFinished = 1' | create_at "$i" default "cleared$round-$i"
    wait_for $PATIENCE create_irreversible "$i" "final$round-$i"
    record irreversible "final$round-$i" $quorum
    while one_in 2; do helm_at "$i" upgrade app chart --set "version=$round$i$RANDOM"; done
    if one_in 4; then
        record delete "bare$round"
        nk "$i" delete pod "bare$round" --wait=false --ignore-not-found >/dev/null
    fi
    if [[ " $1 " = *" $tenant "* ]]; then
        recreate_namespace "$i"
    else
        record delete "deleted$round"
        nk "$i" delete namespace "deleted$round" --wait=false >/dev/null
    fi
} 2>>warnings.log

is_settled() {
    nk "$1" get --raw /katena/v1/status | jq -e '.orphans == 0 and .live == .validators'
}

cut_power() {
    echo "round $round: node $1 loses power"
    record power-cut "node$1"
    net_end "$1" KILL
    in_net "$1" "$KATENA" server --cleanup --data-dir "$(net_dir "$1")" >>"node$1.log" 2>&1
    sleep "${OUTAGE:-0}"
    record power-on "node$1"
    net_node_start "$1"
}

heal() {
    local i
    # Some Jobs succeed in the partition, on one node only.
    for i in $(seq "$NET_COUNT"); do
        if one_in 2; then touch "shared/finish-job$round-$i-node$((RANDOM % NET_COUNT + 1))"; fi
    done
    judge partitioned $PATIENCE
    record heal
    net_heal
    if one_in 3 power-cut || [ -n "${OUTAGE:-}" ]; then
        sleep "$((RANDOM % 4)).$((RANDOM % 10))"
        cut_power $((RANDOM % NET_COUNT + 1))
    fi
    for i in $(seq "$NET_COUNT"); do wait_for $PATIENCE is_settled "$i"; done
}

# Whether Helm's record names what is installed, in one revision.
helm_is_true() {
    local helm=("$HELM" --kubeconfig "$(net_config 1)") version
    version=$("${helm[@]}" get values app -o json | jq -r .version)
    check_equal "$(nk 1 get configmaps first second -o 'jsonpath={.items[*].data.version}')" "$version $version"
    check_equal "$("${helm[@]}" history app -o json | jq '[.[] | select(.status == "deployed")] | length')" 1
}

merge_count() {
    "$KATENA" chain merges --data-dir "$(net_dir 1)" -o json | jq '.items | length'
}

more_merges_than() {
    [ "$(merge_count)" -gt "$1" ]
}

play_round() {
    local i side merges
    damage_host
    prepare_round
    fail_host
    merges=$(merge_count)
    partition
    for side in "${sides[@]}"; do use_side "$side"; done
    judge partitioned $((PATIENCE + ${TOLERATION:-600}))
    heal
    judge healed $PATIENCE
    for i in $(seq "$NET_COUNT"); do touch "shared/finish-job$round-$i"; done
    record finish-jobs
    judge healed $PATIENCE
    helm_is_true
    wait_for $PATIENCE more_merges_than "$merges"
    record end
    nk 1 delete pods -l "app,app notin (web,tick,local,$(seq -s, -f 'kept%g' "$NET_COUNT"))" --wait=false >/dev/null
    nk 1 delete namespace "recreated$round" "deleted$round" --wait=false --ignore-not-found >/dev/null
}

# keep_state DIR: what it takes to understand a verdict, besides the nodes' logs.
keep_state() {
    local i
    mkdir -p "$1"
    echo "uptime $(cut -d' ' -f1 /proc/uptime) is $(date -u +%T.%3N)" >"$1/clock"
    cp shared/records "$1"/
    for i in $(seq "$NET_COUNT"); do
        nk "$i" --request-timeout 10s get -A -o json \
            pods,jobs,statefulsets,pvc,pv,namespaces,nodes,leases,conflicts,mergereports,events >"$1/objects$i.json" || true
    done
    "$KATENA" chain log --data-dir "$(net_dir 1)" --all --limit 5000 >"$1/chain" 2>&1 || true
    grep -rs --include=rows '' node*/storage >"$1/rows" || true
}

schedule_end() {
    [ $? = 0 ] || : "${KEEP_LOGS:=${FAILURE_LOGS:-}}"
    [ ${#ELECTORS[@]} = 0 ] || kill "${ELECTORS[@]}" || true
    [ -z "${KEEP_LOGS:-}" ] || keep_state "$KEEP_LOGS"
    faults_finish
}

schedule_run() {
    POLICY=$2
    [ -n "${STOCK:-}" ] || TOLERATION=5
    echo "seed $SEED: $1 nodes, $POLICY"
    RANDOM=$((SEED * 8 + $1))
    trap schedule_end EXIT
    mkdir -m 777 shared
    cp "$ROOT/e2e/workloads/container.sh" shared/
    record cluster "$1" "$POLICY" "${TOLERATION:-300}"
    start_cluster "$1"
    start_workloads
    for round in $(seq "$3"); do play_round; done
}

# schedule_run_sizes POLICY: with two, three and four nodes, or those of NODES. One of the sizes gets a second
# partition; ROUNDS gives all of them that many.
schedule_run_sizes() {
    local nodes
    for nodes in ${NODES:-2 3 4}; do
        mkdir "$nodes-nodes"
        (
            cd "$nodes-nodes" || exit
            TEST_DIR=$PWD
            schedule_run "$nodes" "$1" "${ROUNDS:-$((nodes == SEED % 3 + 2 ? 2 : 1))}"
        )
    done
}
