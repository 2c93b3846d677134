# CloudNativePG, unchanged and with its default timers, runs three instances in a new cluster with default settings. When
# the primary's node is isolated or loses power, another instance is promoted. An isolated primary stops before its Lease
# expires, there are never two writable primaries, and no row is lost that was acknowledged with synchronous replication.
#
# Instances are numbered by their nodes.
#
# Tier: release
# Areas: partitions, api
# Tools: cloudnativepg
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
. "$ROOT/e2e/lib/failover.sh"
[ -e "$ROOT/build/images/replacements/cloudnativepg.tar" ] || skip "CloudNativePG is not built"
ROWS=(/usr/bin/python3 "$ROOT/e2e/clients/patroni_rows.py")
OPERATOR=(-n cnpg-system deployment/cnpg-controller-manager)
LEASE_SECONDS=15 # "Primary Isolation" in CloudNativePG's docs/src/instance_manager.md
writer=

finish() {
    local status=$?
    [ -z "$writer" ] || kill "$writer" || true
    replacing_finish $status
}

# The manifest of the release with the test's image, which is not optimised and so gets no limits, and one replica a node.
operator_install() {
    nk 1 create --dry-run=client -o json -f "$REPLACEMENTS/cloudnativepg.yaml" | jq --arg image katena.local/cloudnativepg:1 '
        (select(.kind == "Deployment").spec | objects) |= (
            .template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution =
                [{labelSelector: .selector, topologyKey: "kubernetes.io/hostname"}]
            | .template.spec.containers[0] |= (.image = $image | .imagePullPolicy = "Never" | del(.resources.limits)
                | (.env[] | select(.name == "OPERATOR_IMAGE_NAME").value) = $image))' |
        nk 1 apply --server-side -f - >/dev/null
    nk 1 rollout status "${OPERATOR[@]}" --timeout 5m
}

# By the Service "each", a node's address leads to the instance on that node, whatever its role and readiness.
database_manifest() {
    cat <<'YAML'
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: db}
spec:
  instances: 3
  imageName: katena.local/cloudnativepg-postgres:15
  affinity: {podAntiAffinityType: required}
  storage: {size: 1Gi, storageClass: local-path}
  postgresql:
    synchronous: {method: any, number: 1}
    pg_hba: [host all postgres 10.0.0.0/8 trust]
---
apiVersion: v1
kind: Service
metadata: {name: each}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {cnpg.io/cluster: db, cnpg.io/podRole: instance}
  ports: [{port: 5432}]
YAML
}

PSQL=(env PGCONNECT_TIMEOUT=5 /usr/lib/postgresql/15/bin/psql -XqAt -p 5432 -U postgres -d postgres)
sql() { "${PSQL[@]}" -h "10.99.0.$1" -c "$2"; }
# field I OBJECT PATH: as node I has it.
field() { nk "$1" get "$2" -o "jsonpath={$3}"; }
# instance I PATH: of the pod on node I.
instance() { nk "$1" get pods -l cnpg.io/podRole=instance --field-selector "spec.nodeName=node$1" -o "jsonpath={.items[0]$2}"; }
restarts() { instance "$1" '.status.containerStatuses[0].restartCount'; }
restarted() { [ "$(restarts "$1")" -gt "$2" ]; }

# host_processes I: what runs in node I's network, and the containers, which are its children.
host_processes() {
    local pids
    mapfile -t pids < <(ip netns pids "$NET_SWITCH-$1")
    [ ${#pids[@]} != 0 ] || return 0
    printf '%s\n' "${pids[@]}"
    (IFS=, && pgrep --parent "${pids[*]}") || true
}

# kill_all I: kills those, and succeeds if there was nothing.
kill_all() {
    [ -n "$(host_processes "$1")" ] || return 0
    kill_at_once host_processes "$1"
    return 1
}

power_off() {
    isolate "$1" # a machine that is off does not even reset its connections
    wait_for 60 kill_all "$1"
}

replicas() { sql "$primary" "select count(*) from pg_stat_replication where state = 'streaming' and sync_state = 'quorum'"; }

wait_healthy() {
    wait_equal 600 2 replicas
    wait_equal 300 "3 Cluster in healthy state" field "$primary" cluster/db ".status['readyInstances', 'phase']"
}

# The address of the instance that applications get.
read_write() { in_net "$primary" "${PSQL[@]}" -h "$(field "$primary" service/db-rw .spec.clusterIP)" -c "select inet_server_addr()"; }

wait_failover() {
    old=$primary
    wait_for 300 successor
    primary=$(successor)
    wait_for 120 flowing
    check_one_primary
    check_equal "$(field "$primary" lease/db .spec.holderIdentity)" "$(instance "$primary" .metadata.name)"
    wait_equal 120 "$(instance "$primary" .status.podIP)" read_write
    jq -rs '(map(.timeline) | max) as $newest | map(select(.commit == "on"))
        | (map(select(.timeline < $newest).acknowledged) | max) as $last | map(select(.timeline == $newest))[0]
        | "node\(.member) took over: no synchronous row for \(.acknowledged - $last | round) s"' record
}

# monotonic DATE: on the writer's clock.
monotonic() { python3 -c "import time; print($(date -d "$1" +%s.%N) - time.time() + time.monotonic())"; }

# check_stopped I RENEWED: the instance wrote on while it was isolated, which shows that the writer reached it, but not
# until its Lease expired.
check_stopped() {
    local seconds
    seconds=$(jq -s --argjson member "$1" --argjson renewed "$(monotonic "$2")" \
        'map(select(.member == $member).sent) | (max - $renewed) * 10 | round / 10' record)
    echo "node$1 accepted its last row $seconds s after it last renewed the Lease"
    check_equal "$(jq -n "$seconds > $LEASE_SECONDS / 2 and $seconds < $LEASE_SECONDS")" true
}

missing() { sql "$1" "select id from rows" | sort | comm -23 acknowledged - | wc -l; }

replacing_begin 3 cloudnativepg cloudnativepg-postgres
trap finish EXIT
replacing_start
for i in 1 2 3; do wait_equal 180 3 net_acting "$i"; done
for i in 1 2 3; do wait_for 180 nk 1 wait --for=condition=Ready "node/node$i"; done

echo "three instances with synchronous replication"
# The operator's leader is on the primary's node, so that both have to be replaced.
primary=1
nk 1 cordon node2 node3
operator_install
database_manifest >database.yaml
wait_for 120 nk 1 apply -f database.yaml # the webhook's Service may not lead to it yet
wait_equal 600 f sql 1 "select pg_is_in_recovery()"
nk 1 uncordon node2 node3
nk 1 scale "${OPERATOR[@]}" --replicas 3
nk 1 rollout status "${OPERATOR[@]}" --timeout 5m
wait_healthy
sql 1 "create table rows (id text primary key)"
"${ROWS[@]}" write 10.99.0.{1,2,3} >record &
writer=$!
disown
wait_for 120 flowing

echo "the primary's node is isolated"
before=$(restarts 1)
isolate 1
renewed=$(field 2 lease/db .spec.renewTime)
wait_failover
wait_for 120 restarted 1 "$before"
check_stopped 1 "$renewed"
net_heal
wait_healthy
check_one_primary

echo "the new primary's node loses power"
power_off "$primary"
wait_failover
net_heal
net_node_start "$old"
wait_healthy
check_one_primary

echo "all instances have every row that was acknowledged with synchronous replication"
kill "$writer"
wait_for 60 test ! -e "/proc/$writer"
writer=
jq -r 'select(.commit == "on").id' record | sort >acknowledged
lost=$(missing "$primary")
[ "$lost" = 0 ] || violated "the primary lacks $lost acknowledged rows"
for i in 1 2 3; do wait_equal 120 0 missing "$i"; done
echo "$(wc -l <acknowledged) such rows, and $(sql "$primary" "select count(*) from rows") in all"
