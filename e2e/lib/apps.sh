# Programs of Debian on three nodes, each with a containerd, a disk and a clock of its own (apps.yaml), and what may befall
# them. After each fault all programs work again, and have all that they have confirmed. A node's clock applies only to
# katena, not to containerd or the pods. No container restarts in an upgrade, a kill, a cut or a clock's jump, and no request
# to nginx fails in a rolling update, an upgrade or a kill.
#
#   apps_begin PROGRAM      the nodes run that katena
#   fault_roll              a rolling update of all
#   fault_upgrade I         the katena under test takes over
#   fault_kill I            katena is killed, and started
#   fault_cut I             the node is cut off, and healed
#   fault_loss I            it loses all its processes, and comes back
#   fault_full I            its disk is full for a while
#   fault_limit I           its programs want more memory than their limits
#   fault_short I           it is short of memory itself
#   fault_clock I HOURS     its clock jumps, and is set right
#   fault_clocks HOURS      all clocks jump, and stay so
. "$ROOT/e2e/lib/netns.sh"
# shellcheck disable=SC2034
NET_OPTIONS=()
APPS_WEB=10.43.0.80 APPS_REDIS=10.43.0.81 APPS_POSTGRES=10.43.0.82
askers=()
items=0 rows=0 rounds=0 hours=0

apps_begin() {
    local i dir
    trap apps_finish EXIT
    gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
    net_begin 3
    for i in 1 2 3; do
        dir=$(net_dir "$i")
        mkdir "$dir"
        truncate -s 1G "disk$i"
        mkfs.ext4 -q -m 0 -E lazy_journal_init "disk$i"
        mount -o loop,noinit_itable "disk$i" "$dir"
        mkdir "$dir/images"
        ln -s "$ROOT"/build/images/{nginx,apps/redis}.tar "$dir/images/"
        [ "$i" != 2 ] || ln -s "$ROOT/build/images/apps/postgres.tar" "$dir/images/"
        cp "$1" "katena$i"
        head -c 8 /dev/zero >"ahead$i"
        : >"config$i.yaml"
        printf '#!/bin/sh\nKATENA_CONFIG=%q CLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' \
            "$PWD"/{"config$i.yaml","ahead$i",clock.so,"katena$i"} >"run$i"
        chmod +x "run$i"
        NET_PROGRAMS[i]=$PWD/run$i
        net_node_start "$i"
    done
    wait_for 180 nk 1 wait --for condition=Ready node node1 node2 node3
    nk 1 create -f "$ROOT/e2e/data/apps.yaml" >/dev/null
    rolled_out
    wait_for 120 sql 1 'create table if not exists rows (n int primary key)'
    all_work
}

apps_finish() {
    local i
    [ ${#askers[@]} = 0 ] || kill "${askers[@]}"
    net_finish
    for i in 1 2 3; do umount -l "$(net_dir "$i")" || true; done
}

# ---- asking, as from node $1 ----

rolled_out() { nk 1 rollout status --timeout 300s deployment,statefulset,daemonset >/dev/null; }
pod_on() { nk "$1" get pods -l "app=$2" --field-selector "spec.nodeName=node$1,status.phase=Running" -o 'jsonpath={.items[*].metadata.name}'; }
# web_on I NODES: watches until the page has its pods there. A merge may end the watch. With TWINS=1, a node may
# have several.
web_on() {
    local line
    while read -ra line; do
        [ "$(printf '%s\n' "${line[@]}" | sort ${TWINS:+-u} | xargs)" = "$2" ] || continue
        kill $!
        return
    done < <(exec "$KUBECTL" --kubeconfig "$(net_config "$1")" get endpoints web --watch --request-timeout 20s \
        -o 'jsonpath={..addresses[*].nodeName}{"\n"}' 2>/dev/null)
    return 1
}
containers() { nk 1 get pods -l app -o 'jsonpath={.items[*].status.containerStatuses[*].containerID}'; }
redis() { in_net "$1" timeout 60 redis-cli -e -h $APPS_REDIS "${@:2}" | xargs; }
sql() { PGCONNECT_TIMEOUT=5 in_net "$1" /usr/lib/postgresql/15/bin/psql -h $APPS_POSTGRES -U nobody -qAtc "$2" postgres; }
others() { echo 1 2 3 | tr -d "$1" | xargs; }
names() { printf 'node%s\n' "$@" | xargs; }
ASK=(curl -s --noproxy '*' -m 30 -H 'Connection: close' -o /dev/null -w '%{stderr}%{http_code}\n')
answers() { [ "$(in_net "$1" "${ASK[@]}" -m 5 --fail-early "http://{$APPS_WEB,10.99.0.$1}/?[1-5]" 2>&1 | sort -u)" = 200 ]; }

# ---- what has to work. Each of these gets the nodes that reach each other. ----

page_works() {
    local i
    for i; do
        wait_for 120 web_on "$i" "$(names "$@")"
        wait_for 120 answers "$i"
    done
}

# Each Redis has all items as done, each once, with three more.
queue_works() {
    local i
    [ "$1" = 1 ] || return 0
    wait_equal 120 PONG redis 1 ping
    redis 1 rpush todo $((items + 1)) $((items + 2)) $((items + 3)) >/dev/null
    items=$((items + 3))
    for i; do wait_equal 120 "$(seq $items | xargs)" redis "$i" lrange 'done' 0 -1; done
}

database_works() {
    local i
    [[ $* == *2* ]] || return 0
    for i; do
        wait_equal 120 "$rows" sql "$i" 'select count(*) from rows'
        sql "$i" "insert into rows values ($((++rows)))"
    done
}

# Each node has its share of the controllers' keys, so that some of these are those of a node which is missing.
controllers_work() {
    local job='{apiVersion: batch/v1, kind: Job, metadata: {name: held-%s, labels: {round: "ROUND"}},
        spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: c, image: none}]}}}}'
    rounds=$((rounds + 1))
    # shellcheck disable=SC2059
    printf -- "---\n${job/ROUND/$rounds}\n" "$rounds"-{1..8} | nk "$1" create -f - >/dev/null
    wait_for 120 nk "$1" wait --for condition=Suspended jobs -l "round=$rounds"
}

# The CronJob has run in the minute that the clocks show.
has_ticked() { [ "$(redis 1 sismember ticks "tick-$((EPOCHSECONDS / 60 + hours * 60))")" = 1 ]; }

side_works() {
    page_works "$@"
    queue_works "$@"
    database_works "$@"
    controllers_work "$1"
}

all_work() {
    page_works 1 2 3
    queue_works 1 2 3
    database_works 1 2 3
    rolled_out
}

# counted COMMAND...: all nodes ask by the Service and by their Ingress meanwhile, and no request fails.
counted() {
    local i to ENTER
    rm -f codes-*
    for i in 1 2 3; do
        net_enter "$i"
        for to in $APPS_WEB "10.99.0.$i"; do
            "${ENTER[@]}" "${ASK[@]}" --rate 4/s "http://$to/?[1-100000]" 2>"codes-$i-$to" &
            askers+=($!)
        done
    done
    all_ask_again
    "$@"
    all_ask_again
    kill "${askers[@]}"
    wait "${askers[@]}" || true
    askers=()
    echo "  $(cat codes-* | wc -l) requests"
    check_no_match -v 200 codes-*
}

has_lines() { [ "$(wc -l <"$1")" -ge "$2" ]; }
all_ask_again() {
    local file
    local -A before
    for file in codes-{1,2,3}-$APPS_WEB codes-1-10.99.0.1 codes-2-10.99.0.2 codes-3-10.99.0.3; do
        wait_for 60 test -e "$file"
        before[$file]=$(wc -l <"$file")
    done
    for file in "${!before[@]}"; do wait_for 60 has_lines "$file" $((before[$file] + 2)); done
}

# unnoticed COMMAND...: no container is started again for it.
unnoticed() {
    local before
    before=$(containers)
    "$@"
    all_work
    check_equal "$(containers)" "$before"
}

# ---- faults ----

starts() { grep -c 'server: ready' "node$1.log"; }
# again I COMMAND...: makes node I start once more.
again() {
    local before
    before=$(starts "$1")
    "${@:2}"
    wait_equal 120 $((before + 1)) starts "$1"
}
reload() { again "$1" kill -USR2 "$(net_pid "$1")"; }

roll() {
    local old
    old=$(containers | tr ' ' '|')
    nk 1 rollout restart deployment,statefulset,daemonset >/dev/null
    rolled_out
    wait_equal 120 "" eval "containers | grep -oE '$old' || true"
}
fault_roll() {
    echo "a rolling update"
    counted roll
    all_work
}

fault_upgrade() {
    echo "another program takes over on node $1"
    cp "$KATENA" new
    mv new "katena$1"
    unnoticed counted reload "$1"
    [ "/proc/$(net_pid "$1")/exe" -ef "katena$1" ] || fail "the program before still runs"
}

kill_and_start() {
    net_end "$1" KILL
    again "$1" net_node_start "$1"
}
fault_kill() {
    echo "katena is killed on node $1"
    unnoticed counted kill_and_start "$1"
}

# apart I: both sides work, each with its own pods.
# shellcheck disable=SC2046
apart() {
    side_works $(others "$1")
    side_works "$1"
}
cut_and_heal() {
    net_cut "$(others "$1")" "$1"
    apart "$1"
    net_heal
}
fault_cut() {
    echo "node $1 is cut off"
    unnoticed cut_and_heal "$1"
}

lose() {
    net_end "$1" KILL
    in_net "$1" "$KATENA" server --cleanup --data-dir "$(net_dir "$1")" >>"node$1.log" 2>&1
}
fault_loss() {
    echo "node $1 is lost, and comes back"
    lose "$1"
    # shellcheck disable=SC2046
    side_works $(others "$1")
    again "$1" net_node_start "$1"
    all_work
}

# relieved I: what it has evicted comes back. Without a new start it would take no pods for five minutes, and the page's
# pod may have gone to another node.
relieved() {
    reload "$1"
    wait_equal 120 "" nk "$1" get node "node$1" -o 'jsonpath={.spec.taints}'
    wait_for 120 spread_again "$1"
}
spread_again() {
    local pods twin
    pods=$(nk "$1" get pods -l app=web -o 'jsonpath={range .items[?(@.status.phase=="Running")]}{.metadata.name} {.spec.nodeName}{"\n"}{end}')
    [[ $pods != *node$1* ]] || return 0
    twin=$(sort -k 2 <<<"$pods" | uniq -d -f 1)
    [ -z "$twin" ] || nk "$1" delete pod "${twin% *}"
    return 1
}

# What the store has taken for itself before lasts for some writes.
is_refused() {
    head -c 400000 /dev/zero | tr '\0' x >filler
    ! nk "$1" create configmap "filler-$RANDOM$RANDOM" --from-file filler --request-timeout 20s 2>refused &&
        grep -E '(the disk of this node|its disk) is full' refused
}
# A node counts as down only while it cannot write a block. Small ones may fit again, into pages that have become free.
is_left_out() {
    local rest
    read -ra rest <<<"$(others "$1")"
    nk "${rest[0]}" create configmap "filler-$RANDOM$RANDOM" --from-file filler >/dev/null &&
        nk "${rest[0]}" wait --for condition=Ready=Unknown node "node$1" --timeout 20s &&
        web_on "${rest[0]}" "$(names "${rest[@]}")"
}
fault_full() {
    echo "the disk of node $1 is full"
    local ballast
    ballast=$(net_dir "$1")/ballast
    fallocate -l 1G "$ballast" 2>/dev/null || true
    wait_for 120 is_refused "$1"
    # If the node could still record that it evicted the page's pod, another node has got a second one.
    TWINS=1 wait_for 240 is_left_out "$1"
    # shellcheck disable=SC2046
    TWINS=1 side_works $(others "$1")
    rm "$ballast"
    wait_for 120 net_ready "$1"
    relieved "$1"
    all_work
}

fault_limit() {
    echo "the programs of node $1 exceed their memory"
    local member app
    member=$(pod_on "$1" redis)
    redis "$1" eval_ro 'local t = {} for i = 1, 400 do t[i] = string.rep("x", 1e6) .. i end' 0 &>/dev/null || true
    wait_equal 120 OOMKilled nk "$1" get pod "$member" -o 'jsonpath={..lastState.terminated.reason}'
    [ "$1" != 2 ] || check_fails "connection" sql 2 "select length(string_agg(repeat('x', 1000000), '')) from generate_series(1, 400)"
    for app in web worker; do
        check_fails "exit code 137" nk "$1" exec "$(pod_on "$1" $app)" -- dd if=/dev/zero of=/dev/null bs=400M count=1
    done
    all_work
}

fault_short() {
    echo "node $1 is short of memory"
    echo 'eviction-hard: memory.available<1Ei' >"config$1.yaml"
    reload "$1"
    wait_equal 300 "" pod_on "$1" redis
    wait_equal 300 "" pod_on "$1" web
    : >"config$1.yaml"
    relieved "$1"
    all_work
}

# set_clock I HOURS
set_clock() {
    python3 -S -c 'import sys; open(sys.argv[1], "r+b").write((int(sys.argv[2]) * 3600_000_000).to_bytes(8, sys.byteorder, signed=True))' "ahead$1" "$2"
}
jump_and_return() {
    set_clock "$1" $((hours + $2))
    wait_for 120 grep -q "the host's clock is off" "node$1.log"
    all_work
    controllers_work "$1"
    set_clock "$1" $hours
}
fault_clock() {
    echo "the clock of node $1 jumps by $2 hours"
    unnoticed jump_and_return "$@"
}

jump_all() {
    local i
    hours=$((hours + $1))
    for i in 1 2 3; do set_clock "$i" $hours; done
    for i in 1 2 3; do controllers_work "$i"; done
}
fault_clocks() {
    echo "all clocks jump by $1 hours"
    unnoticed jump_all "$1"
}
