# Both sides of a partition write a kept volume, and one deletes a claim that the other uses. The database that served keeps
# its rows and its container, the rest is retained, and `katena volume` decides on it.
#
# Tier: full
# Areas: volumes, partitions
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS+=(--partition-policy Available)
kept_begin 2 "$ROOT/build/images/busybox.tar"
TOLERATED=1 kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 runs_on 1
a=$(runs_on 1)
b=$((3 - a))
nk "$a" create -f - <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
YAML
wait_for 60 copied "$b" 1 0
original=$(db_container "$a")

net_cut
run_with "$a" writer "echo draft >/files/letter" files
nk "$a" delete pod writer # if this side prevails, even a finished pod would keep the claim from being deleted
in_db "$a" "seq 500 >/data/orders"
nk "$b" delete pvc files
wait_equal 120 "$b" runs_on "$b"
in_db "$b" "echo 1 >/data/orders; echo 7 >/data/pid"
net_heal

wait_equal 120 2 retained_count "$b"
wait_equal 120 "$original" db_container "$b"
check_equal "$(in_db "$b" "wc -l </data/orders")" 500
check_contains "$(nk "$b" get --raw '/metrics?troubles=true')" 'katena_troubles{reason="VolumeRetained"} 2'
check_equal "$(retention_conflicts "$b")" 2
check_equal "$("$KATENA" chain conflicts --data-dir "$(net_dir "$b")" | grep -A1 'PersistentVolumeClaim default/' | grep -c 'The data is retained')" 2
check_output_lacks "fails over to node node$b" nk "$b" events --for pvc/data-db-0
check_equal "$(volume "$b" list -o json | jq -c '[.items[] | [.claim, (.retained[] | .reason, .changedBytes, .volumeChangedBytes)]]')" \
    '[["data-db-0","Diverged",4,1892],["files","ClaimDeleted",null,null]]'
left=$(volume "$a" list -o json | jq -r '.items[0].retained[0].claim')
check_contains "$(volume "$a" list)" "  $left"
check_equal "$(volume "$a" diff data-db-0 | awk '{print $1, $2, $4, $NF}' | sed -n 2,3p | xargs)" "changed 1892 2 orders added - 2 pid"

echo "the deleted claim comes back, and the retained replica is mounted beside the volume"
check_contains "$(volume "$b" swap files -o json | jq -r .claim)" files
run_with "$a" reader "cat /files/letter /$left/orders; wc -l </data-db-0/orders" files "$left" data-db-0
check_equal "$(nk "$a" logs reader | xargs)" "draft 1 500"

echo "swap and discard"
volume "$b" swap data-db-0
wait_equal 120 1 in_db "$a" "cat /data/orders"
check_equal "$(wc -l <"$(left "$a" "$a")/orders")" 500

nk "$a" delete pod reader
check_fails "is not a retained volume" volume "$a" discard data-db-0
volume "$b" discard "$left"
check_equal "$(retention_conflicts "$b")" 0
check_contains "$(nk "$b" get --raw '/metrics?troubles=true')" 'katena_troubles{reason="VolumeRetained"} 0'
wait_equal 60 "" find "$TEST_DIR"/node[12]/storage -name 'left-*'
