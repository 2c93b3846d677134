# The manifests and commands of "Run a database" and "Volume snapshots", as the pages have them. Only the image and the size are the
# test's, and DRBD is the stand-in.
#
# Tier: long
# Areas: volumes
# Tools: postgres
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_install 2
NET_OPTIONS=()
net_begin 2
for i in 1 2; do install -D "$ROOT/build/images/apps/postgres.tar" -t "$(net_dir $i)/images"; done
net_cluster_start
# block PAGE N: its Nth block of code.
block() { awk -v n="$2" '/^```/ { fences++; next } fences == 2 * n - 1' "$ROOT/docs/storage/$1"; }
kubectl() { nk 1 "$@"; }
sql() { nk 1 exec "$1" -- psql -h /tmp -U nobody -qAtc "$2" postgres; }

block database.md 1 | kubectl create --dry-run=client -o json -f - | jq '
    .spec.volumeClaimTemplates[0].spec.resources.requests.storage = "300Mi" |
    .spec.template.spec.containers[0] += {image: "katena.local/postgres:1", securityContext: {runAsUser: 65534},
        command: ["sh", "-c", "[ -e $PGDATA ] || initdb -N; exec postgres -k /tmp"]}' >db.yaml
eval "$(block database.md 2)"
wait_for 120 sql db-0 "create table orders as select 'monday'"

block snapshots.md 1 | sed 's/claim: data/&-db-0/' | kubectl create -f -
eval "$(block snapshots.md 2)"
sql db-0 "drop table orders"
block snapshots.md 3 | kubectl create -f -
jq '{apiVersion: "v1", kind: "Pod", metadata: {name: "again"},
    spec: (.spec.template.spec + {volumes: [{name: "data", persistentVolumeClaim: {claimName: "data-again"}}]})}' db.yaml | kubectl create -f -
wait_equal 120 monday sql again "select * from orders"
