# Patroni, unchanged and with its default timers, keeps its leader's lock in a new cluster with default settings. When the
# primary's node is isolated or loses power, another member takes over. There are never two writable primaries, and no
# row is lost that was acknowledged with synchronous replication.
#
# Member I is a process in node I's network, and knows only that node's API. Its Pod only holds Patroni's annotations.
#
# Tier: release
# Areas: partitions, api
# Tools: patroni
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/failover.sh"
[ -x "$TOOLS/patroni/bin/patroni" ] || skip "Patroni is not installed"
POSTGRES=/usr/lib/postgresql/15/bin
ROWS=("$TOOLS/patroni/bin/python" "$ROOT/e2e/clients/patroni_rows.py")
# The user postgres can enter neither the test's directory nor, perhaps, the repository.
home=$(mktemp -d /tmp/katena-patroni.XXXXXX)
patronis=()
writer=

finish() {
    local status=$? i
    kill -KILL ${writer:+"$writer"} "${patronis[@]}" 2>/dev/null || true
    for i in 1 2 3; do
        [ $status = 0 ] || grep -HE '^[0-9-]+ [0-9:]+,' "patroni$i.log" | tail -n 12 || true # Patroni's own lines
        setpriv --reuid postgres "$POSTGRES/pg_ctl" stop -D "$home/db$i" -m immediate >/dev/null 2>&1 || true
    done
    net_finish
    rm -rf "$home"
}
trap finish EXIT

# configure I TOKEN
configure() {
    nk 1 run "db$1" --image none --labels app=db,cluster-name=db
    nk "$1" config view --raw --flatten -o json | jq --arg token "$2" '.users[0].user = {token: $token}' >"$home/kubeconfig$1"
    cat >"$home/db$1.yaml" <<YAML
scope: db
name: db$1
restapi: {listen: "10.99.0.$1:8008", connect_address: "10.99.0.$1:8008"}
kubernetes:
  context: $(nk "$1" config current-context)
  namespace: default
  labels: {app: db}
  use_endpoints: true
  pod_ip: 10.99.0.$1
  ports: [{port: 5432}]
watchdog: {mode: "off"}
bootstrap:
  dcs: {synchronous_mode: true, synchronous_mode_strict: true, postgresql: {use_pg_rewind: true}}
  initdb: [data-checksums, no-sync]
postgresql:
  listen: 10.99.0.$1:5432
  connect_address: 10.99.0.$1:5432
  bin_dir: $POSTGRES
  data_dir: $home/db$1
  pgpass: $home/pgpass$1
  authentication: {superuser: {username: postgres}, replication: {username: postgres}}
  pg_hba: [host all all 10.99.0.0/24 trust, host replication all 10.99.0.0/24 trust]
  parameters: {unix_socket_directories: "", shared_buffers: 16MB}
  basebackup: {checkpoint: fast}
YAML
}

patroni_start() {
    local ENTER
    net_enter "$1"
    "${ENTER[@]}" setpriv --reuid postgres --regid postgres --clear-groups \
        env -i -C "$home" PATH=/usr/bin:/bin HOME="$home" TMPDIR="$home" KUBECONFIG="$home/kubeconfig$1" \
        "$home/patroni/bin/python" -m patroni "db$1.yaml" >>"patroni$1.log" 2>&1 &
    patronis[$1]=$!
    disown
}

sql() { PGCONNECT_TIMEOUT=5 "$POSTGRES/psql" -XqAt -h "10.99.0.$1" -p 5432 -U postgres -d postgres -c "$2"; }
annotation() { nk "$1" get endpoints "$2" -o "jsonpath={.metadata.annotations.$3}" 2>/dev/null; } # Endpoints are deprecated

# kill_all I: kills what runs in node I's network, and succeeds if there was nothing.
kill_all() {
    [ -n "$(ip netns pids "$NET_SWITCH-$1")" ] || return 0
    kill_at_once ip netns pids "$NET_SWITCH-$1"
    return 1
}

# replicated: both others stream from the primary, and the lock's store names the synchronous one. Only that one may
# take over.
replicated() {
    local standby
    standby=$(annotation "$primary" db-sync sync_standby) || return
    sql "$primary" "select count(*), bool_or(sync_state = 'sync' and application_name = '$standby')
        from pg_stat_replication where state = 'streaming'"
}

wait_healthy() {
    wait_equal 300 "2|t" replicated
    wait_for 120 flowing
    check_one_primary
}

wait_failover() {
    old=$primary
    wait_for 180 successor
    primary=$(successor)
    wait_for 120 flowing
    check_one_primary
    check_equal "$(annotation "$primary" db leader)" "db$primary"
    jq -rs 'def round1: . * 10 | round / 10;
        (map(.timeline) | max) as $newest | map(select(.timeline < $newest)) as $before
        | map(select(.timeline == $newest)) as $after
        | def gap(kind): ($after | map(select(kind).acknowledged) | min) - ($before | map(select(kind).acknowledged) | max);
        "db\($after[0].member) took over: no synchronous row for \(gap(.commit == "on") | round1) s,"
        + " no writable member for \(gap(true) | round1) s"' record
}

net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
for i in 1 2 3; do wait_equal 120 3 net_acting "$i"; done
nk 1 create serviceaccount patroni
nk 1 create role patroni --verb create,get,list,watch,patch,update,delete --resource endpoints,pods,services
nk 1 create rolebinding patroni --role patroni --serviceaccount default:patroni
token=$(nk 1 create token patroni --duration 2h)
for i in 1 2 3; do configure "$i" "$token"; done
cp -a "$TOOLS/patroni/." "$home/patroni"
chown -hR postgres: "$home"

echo "three members with synchronous replication"
primary=1
patroni_start 1
wait_equal 180 db1 annotation 1 db leader
for i in 2 3; do patroni_start "$i"; done
wait_equal 300 "2|t" replicated
sql 1 "create table rows (id text primary key)"
"${ROWS[@]}" write 10.99.0.{1,2,3} >record &
writer=$!
disown
wait_healthy

echo "the primary's node is isolated"
isolate "$primary"
wait_failover
wait_equal 180 t sql "$old" "select pg_is_in_recovery()"
net_heal
wait_healthy

echo "the new primary's node loses power"
isolate "$primary" # a machine that is off does not even reset its connections
wait_for 60 kill_all "$primary"
wait_failover
net_heal
net_node_start "$old"
patroni_start "$old"
wait_healthy

echo "all members have every row that was acknowledged with synchronous replication"
kill "$writer"
wait_for 60 test ! -e "/proc/$writer"
writer=
jq -r 'select(.commit == "on").id' record | sort >acknowledged
sql "$primary" "select id from rows" | sort >stored
lost=$(comm -23 acknowledged stored)
[ -z "$lost" ] || violated "db$primary lacks acknowledged rows: $lost"
missing() { sql "$1" "select id from rows" | sort | comm -23 stored - | wc -l; }
for i in 1 2 3; do wait_equal 120 0 missing "$i"; done
echo "$(wc -l <acknowledged) such rows, and $(wc -l <stored) in all"
