# A year in a shop: installed packages with stock timers, applications under clients that record what was acknowledged, and
# overlapping events that a seed draws (docs/results/year.md). Sourced, not run.
#
#   year_run ROLE...   server or agent, for each machine
#
#   SEED=N       draws the events again that printed this seed
#   EVENTS=N     how many; 30 by default. More may need a larger E2E_LIMIT (e2e/run)
#   ONLY="KIND…" draws only these kinds of events.sh. Without upgrade, the year begins with this build
#   PACKAGE=DEB  is taken instead of building one
. "$ROOT/e2e/year/hosts.sh"
. "$ROOT/e2e/year/events.sh"

SEED=${SEED:-$RANDOM}
PATIENCE=600 # seconds for a recovery. Pods wait five minutes for a lost node, and for one that had no space.
FAILOVER=290 # seconds of an outage after which replicated volumes may have failed over
FAULT=()     # by node: the kind of event that lasts there
FAULT_SINCE=()
ADMIN=1 # the server at which commands are run
CLIENTS=

clients() { python3 -B "$ROOT/e2e/year/clients.py" "$@"; }
shop() { on "$ADMIN" env HOME=/run katena kubectl -n shop "$@"; }
say() { echo "$(date +%T) $*"; }

# draw N: sets DRAWN to a number below N. It does not use RANDOM, which other functions advance.
draw() {
    DRAW_STATE=$(((DRAW_STATE * 1103515245 + 12345) % 2147483648))
    DRAWN=$((DRAW_STATE / 65536 % $1))
}

find_admin() {
    local i
    for i in $(servers); do
        [ -z "${FAULT[i]:-}" ] || continue
        ADMIN=$i
        return 0
    done
    return 1
}

tell_clients() {
    local i
    for i in "${!ROLE[@]}"; do address_of "$i"; done >addresses.new
    mv addresses.new addresses
}

# renew_shop_certificate [SECONDS]: one of 90 days, of which only so many seconds may be left.
renew_shop_certificate() {
    local life=$((90 * 86400))
    [ -e clock.so ] || gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
    python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("q", int(sys.argv[1]) * 10**6))' $((${1:-$life} - life)) >offset
    CLOCK_AHEAD=offset LD_PRELOAD=$PWD/clock.so openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key \
        -out tls.crt -days 90 -subj "/CN=shop $EVENT $SECONDS" -addext subjectAltName=DNS:shop.test 2>/dev/null
    cat tls.crt >>trusted.crt
    shop create secret tls tls --cert "$PWD/tls.crt" --key "$PWD/tls.key" --dry-run=client -o yaml | shop apply -f -
}

# ---- what may be lost ----

# claims_on I: each with the time of its last copy to another node, or "local".
claims_on() {
    on "$ADMIN" katena volume list -o json | jq -r --arg node "node$1" '.items[] | select(.node == $node) |
        "\(.claim) \(.lastCopy | if . then sub("\\.[0-9]*"; "") | fromdate else "local" end)"'
}
has_claim() { claims_on "$1" | grep "^$2 " >/dev/null; }
note_claims() { wait_for 120 eval "claims_on $1 >claims$1"; }

# excuse I [SINCE]: the replicated volumes of node I may lose what came after their last copy. With SINCE, the others may lose
# what came after that time.
excuse() {
    local claim since
    while read -r claim since; do
        [ "$since" != local ] || since=${2:-}
        [ -z "$since" ] || echo "${claim/data-db-0/db} $since $EPOCHREALTIME" >>excused
    done <"claims$1"
}

back_up() {
    local i
    BACKUP_TIME=$EPOCHREALTIME
    for i in $(servers); do wait_for 180 on "$i" katena backup now; done
}

# ---- what has to hold ----

lists_problem() { { on "$1" katena status -o json || true; } | jq -c '.problems[]' | grep -F -- "$2"; }

check_reported() { ! is_upgraded "$ADMIN" || wait_for 60 lists_problem "$ADMIN" "$1"; }

# outage I COMMAND...: the command takes node I down, and another server reports that.
outage() {
    note_claims "$1"
    "${@:2}"
    if find_admin; then check_reported "node$1"; fi
}

check_data() {
    local rc=0 verdict
    shop get jobs -o json >jobs.json
    verdict=$(clients check 2>&1) || rc=$?
    [ $rc != 2 ] || violated "$verdict"
    echo "$verdict" >last-check
    return $rc
}

check_bounds() {
    local usage
    # shellcheck disable=SC2016 # that host's shell
    usage=$(on "$1" sh -c 'for pid in $(pidof katena); do ls /proc/$pid/fd; done | wc -l; wc -l </proc/mounts; ls /proc | wc -l
        ps -C katena -o rss= | awk "{sum += \$1} END {print int(sum / 1024)}"; df -m --output=used /var/lib/katena | tail -1' | xargs)
    local files mounts processes memory disk
    read -r files mounts processes memory disk <<<"$usage"
    ((files < 1000 && mounts < 200 && processes < 200 && memory < 500 && disk < 2000)) ||
        fail "node $1 has grown to these open files, mounts, processes, MiB of memory and MiB of disk: $usage"
}

check_operator() {
    local name=order-$((++ORDERS))
    echo "{apiVersion: shop.example/v1, kind: Order, metadata: {name: $name}}" >order.yaml
    wait_for $PATIENCE shop apply -f "$PWD/order.yaml"
    wait_for $PATIENCE shop get configmap "$name"
    shop delete order "$name" >/dev/null
}

# The administrator keeps what the volumes have now. The clients judge whether that has lost too much.
discard_retained() {
    local name
    for name in $(on "$ADMIN" katena volume list -o json | jq -r '.items[].retained[] | select(.state == "Retained").volume'); do
        on "$ADMIN" katena volume discard "$name"
    done
}

# When nothing lasts any more, all works again through every node.
check_recovered() {
    local i since=$EPOCHREALTIME began=$SECONDS
    find_admin
    wait_for $PATIENCE shop rollout status --timeout 20s statefulset,deployment
    wait_for $PATIENCE clients served "$since"
    check_operator
    discard_retained
    wait_for $PATIENCE shop wait --for condition=Kept pvc/mqtt pvc/data-db-0 --timeout 20s
    for i in "${!ROLE[@]}"; do
        ! is_upgraded "$i" || wait_for $PATIENCE on "$i" katena status
        check_bounds "$i"
    done
    until check_data; do
        ((SECONDS - began < PATIENCE)) || fail "the data cannot be read: $(<last-check)"
        sleep 2
    done
    say "$(<last-check); recovered in $((SECONDS - began)) s"
}

# ---- the schedule ----

begin_event() {
    local nodes=("${!ROLE[@]}") kind node
    draw ${#KINDS[@]} && kind=${KINDS[DRAWN]}
    draw ${#nodes[@]} && node=${nodes[DRAWN]}
    [[ $kind != mistake && $kind != expiry ]] || node=0
    "may_$kind" "$node" || return 0
    say "event $((++EVENT)): $kind, node $node; lasting: ${FAULT[*]:-nothing}"
    if declare -F "end_$kind" >/dev/null; then FAULT[node]=$kind FAULT_SINCE[node]=$SECONDS; fi
    "begin_$kind" "$node"
    draw 2
    if [ ${#FAULT[@]} = 0 ] && { ((DRAWN)) || [[ $kind != release && $kind != firewall_reload ]]; }; then check_recovered; fi
}

# An undo, a renewal and the replacement of a machine wait until the other nodes are back.
end_event() {
    local nodes=("${!FAULT[@]}") node kind
    draw ${#nodes[@]} && node=${nodes[DRAWN]}
    kind=${FAULT[node]}
    [[ ${#nodes[@]} = 1 || ($kind != mistake && $kind != expiry && $kind != dead_disk) ]] || return 0
    say "the end of $kind, node $node"
    find_admin || true
    "end_$kind" "$node"
    if ((node && SECONDS - FAULT_SINCE[node] > FAILOVER)); then excuse "$node"; fi
    unset "FAULT[$node]"
    if [ "${ROLE[node]:-}" = server ]; then wait_for 180 on "$node" katena node list; fi
    [ ${#FAULT[@]} != 0 ] || check_recovered
}

open_shop() {
    local i=0 role
    for role in "${@:2}"; do
        host_new $((++i)) "$role" "$1"
        if [ $i = 1 ]; then on 1 systemctl start katena; else host_join $i 1; fi
        wait_for 180 shop wait --for condition=Ready "node/node$i"
        [ "$role" = agent ] || wait_for 180 on 1 katena upgrade finish
    done
    shop create namespace shop
    renew_shop_certificate
    shop apply -f - <"$ROOT/e2e/year/shop.yaml" >/dev/null
    tell_clients
    python3 -B "$ROOT/e2e/year/clients.py" run >clients.log 2>&1 &
    CLIENTS=$!
    check_recovered
}

restore_on_new_machines() {
    local i app
    say "all machines are lost"
    back_up
    for i in "${!ROLE[@]}"; do note_claims "$i"; done
    for i in "${!ROLE[@]}"; do host_cut_power "$i"; done
    for app in db web mqtt; do echo "$app $BACKUP_TIME $EPOCHREALTIME"; done >>excused
    restore_cluster 1
    for i in "${!ROLE[@]}"; do [ "$i" = 1 ] || "replace_${ROLE[i]}" "$i" mqtt data-db-0; done
    check_recovered
}

year_end() {
    if [ $? != 0 ] && find_admin; then
        on "$ADMIN" timeout 60 katena status || true
        shop get pods,pvc,nodes,events -o wide --request-timeout 20s >objects.log || true
    fi
    [ -z "$CLIENTS" ] || kill "$CLIENTS"
    hosts_finish
}

year_run() {
    local i first
    [ -z "${ONLY:-}" ] || read -ra KINDS <<<"$ONLY"
    NEW_PACKAGE=$(realpath "$(package_build)") BACKUP_KEY=$("$KATENA" backup key) DRAW_STATE=$SEED EVENT=0 ORDERS=0
    if [[ " ${KINDS[*]} " = *" upgrade "* ]]; then first=$(release_package "$RELEASE_NEWEST"); else first=$NEW_PACKAGE; fi
    say "seed $SEED: $*"
    trap year_end EXIT
    mkdir backup
    touch acknowledged excused
    net_begin $SPARE
    for i in $(seq $SPARE); do unplug "$i"; done
    open_shop "$first" "$@"
    while ((EVENT < ${EVENTS:-30} || ${#FAULT[@]})) || ! all_upgraded; do
        draw 3
        if ((${#FAULT[@]} && (DRAWN == 0 || EVENT >= ${EVENTS:-30}))); then end_event; else begin_event; fi
    done
    restore_on_new_machines
}
