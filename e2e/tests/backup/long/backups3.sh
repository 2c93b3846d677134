# A bucket that throttles, wants checksums and keeps versions (e2e/fakes/s3.py) holds a backup, and nothing beside it.
#
# Tier: long
# Areas: backup
/usr/bin/python3 "$ROOT/e2e/fakes/s3.py" 19000 2>s3.log &
s3=$!
trap 'members_finish; kill "$s3"' EXIT
export no_proxy=127.0.0.1 KATENA_CONFIG=$TEST_DIR/config.yaml
cat >"$KATENA_CONFIG" <<YAML
backup: s3://shops/high-street
backup-key: none
backup-keep: 1s
backup-s3-endpoint: http://127.0.0.1:19000
backup-s3-access-key: shop
backup-s3-secret-key: opensesame
YAML
stale() { curl -sf http://127.0.0.1:19000/stale; }
oldest() { mkatena 1 backup status | awk '/oldest restore point/ {print $1}'; }
wait_for 30 stale

member_start 1
for change in 1 2 3; do
    mk 1 create configmap "change-$change"
    mkatena 1 backup now
done
wait_equal 30 0 stale

mk 1 delete configmap change-2
mkatena 1 restore configmap/change-2 --yes
mk 1 get configmap change-2

echo "what is pruned is freed"
first=$(oldest)
for ((starts = 0; starts < 20; starts++)); do
    member_end 1 TERM
    member_start 1
    mkatena 1 backup now
    [ "$(oldest)" = "$first" ] || break
done
check_output_lacks "$first" oldest
wait_equal 30 0 stale
check_output_lacks SlowDown cat "$(member_log 1)"
check_fails "no backup of a?b#c" mkatena 1 backup status --node-name 'a?b#c'

member_end 1 TERM
member_wipe 1
mkatena 1 restore
member_start 1
mk 1 get configmap change-3
