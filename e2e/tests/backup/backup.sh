# A node backs its objects up to a folder by itself, is lost, and comes back as it was at any moment.
#
# Tier: ci
# Areas: backup
trap members_finish EXIT

disk=$TEST_DIR/disk
price() { mk 1 get configmap prices -o 'jsonpath={.data.tea}'; }
set_price() { mk 1 patch configmap prices -p "{\"data\": {\"tea\": \"$1\"}}"; }
identities() { mk 1 get secret/till service/shop -o json | jq -c '[.items[] | [.metadata.uid, .data, .spec.clusterIP]]'; }
late() { mk 1 get node member-1 -o 'jsonpath={.status.conditions[?(@.type=="BackupLate")].status}'; }
now() { date -u +%FT%T.%6NZ; }
has_changes_since() { [[ $("$KATENA" backup status | awk '/latest change/ {print $1}') > $1 ]]; }

check_fails "requires backup-key" mkatena 1 server --control-plane-only --backup "$disk"
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s\nbackup-key: "%s"\n' "$disk" "$("$KATENA" backup key)" >"$KATENA_CONFIG"

echo "the disk is not there yet"
member_start 1 --partition-policy Available --partition-witness none
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "member-1"}}'
wait_equal 60 True late
check_fails "mount its disk" mkatena 1 backup now
mkdir "$disk"
check_equal "$(mkatena 1 backup now -o json | jq .upToDate)" true
check_equal "$(late)" False

pulls='[{"name": "shop.example/private:1"}]'
echo "$pulls" >"$(member_dir 1)/image-pulls.json"
mk 1 create secret generic till --from-literal=pin=4711
mk 1 create service clusterip shop --tcp=80
mk 1 create configmap prices --from-literal=tea=1
mk 1 create configmap mistake
before=$(identities)
moment=$(now)
mk 1 delete configmap mistake
set_price 2
since=$(now)
mk 1 create configmap last
wait_for 60 has_changes_since "$since"
cp "$(member_dir 1)/kubeconfig" old-kubeconfig
check_fails "overwrites nothing" mkatena 1 restore
member_end 1 KILL
member_wipe 1

echo "a new cluster of the same name does not bury it"
member_start 1
wait_for 60 grep "belongs to another cluster" "$(member_log 1)"
member_end 1 TERM
member_wipe 1

check_fails "another backup-key" mkatena 1 restore --backup-key none
check_fails "the oldest restore point in the backup" mkatena 1 restore --at 2001-01-01T00:00:00Z

echo "a restore that broke off is repeated, and what was put into its paths meanwhile is not lost"
mkdir -p "$(member_dir 1)/image-pulls.json.new" # in the way of a file
check_fails "image-pulls.json" mkatena 1 restore
rmdir "$(member_dir 1)/image-pulls.json.new"
install -D /dev/stdin "$(member_dir 1)/manifests/own" <<<precious
check_fails "another katena process is using" flock "$(member_dir 1)" "$KATENA" restore --data-dir "$(member_dir 1)"
check_equal "$(mkatena 1 restore -o json 2>notes | jq -r .node)" member-1
check_contains "$(cat notes)" "manifests.before-restore-"
check_equal "$(cat "$(member_dir 1)"/manifests*/own)" precious
check_equal "$(cat "$(member_dir 1)/image-pulls.json")" "$pulls"
member_start 1
check_equal "$(price) $(identities)" "2 $before"
check_equal "$(mkatena 1 partition status -o json | jq -r '"\(.policy) \(.witness) \(.consistency)"')" "Available none on"
check_fails NotFound "$KUBECTL" --kubeconfig old-kubeconfig get configmap mistake
mkatena 1 chain verify --state
set_price 3
member_end 1 TERM
member_wipe 1

echo "an earlier moment; and without a backup, none is late"
mkatena 1 restore --at "$moment"
member_start 1
check_equal "$(price)" 1
mk 1 get configmap mistake
: >"$KATENA_CONFIG"
kill -USR2 "$(member_pid 1)"
wait_equal 60 "" late
