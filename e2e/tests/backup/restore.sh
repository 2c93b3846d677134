# A cluster of two goes back to an earlier moment. The second node takes that moment, or is refused.
#
# Tier: ci
# Areas: backup
trap members_finish EXIT

mkdir disk
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/disk\nbackup-key: "%s"\n' "$TEST_DIR" "$("$KATENA" backup key)" >"$KATENA_CONFIG"
# A file of manifests/ is part of the same copies as volumes are.
file=$(member_dir 2)/manifests/data.txt
write() {
    install -D /dev/stdin "$file" <<<"$1"
    wait_for 60 mkatena 2 backup now
}
lose() {
    member_end "$1" TERM
    member_wipe "$1"
}
restore_data() { mkatena 2 restore --data-only --node-name member-2 "$@"; }
join_refused() {
    member_spawn 2 --join "https://127.0.0.1:$MEMBER_PORT" --token "$token"
    if wait "$(member_pid 2)"; then fail "it has joined"; fi
    check_contains "$(tail -1 "$(member_log 2)")" "--data-only --node-name member-2 --at $moment"
}

member_start 1
member_join 2 1
mkatena 1 partition consistency off
write good
wait_for 60 mkatena 1 backup now
check_contains "$(mkatena 2 backup verify)" "node member-2:"
check_equal "$(mkatena 2 backup verify -o json | jq -c '[.node, .verified, .objects > 0]')" '["member-2",true,true]'
moment=$(date -u +%FT%T.%6NZ)
write damaged
lose 2
lose 1
cp -a disk other-place

check_contains "$(mkatena 1 restore --node-name member-1 --at "$moment")" \
    "katena restore --data-only --node-name member-2 --at $moment"
check_fails "the cluster was restored to $moment" restore_data --at 2100-01-01T00:00:00Z
member_start 1
token=$(member_token 1 --single-use) # a refusal does not use it up

echo "consistency for programs stays declined, so it is not recommended"
check_contains "$(mkatena 1 partition status)" "consistency off"
check_output_lacks "katena partition consistency" mkatena 1 partition status

echo "old volumes are refused, and so is the newest copy from a place that knows of no restore"
mkdir -p "$(member_dir 2)/storage/volume"
join_refused
member_wipe 2
restore_data --backup "$TEST_DIR/other-place"
check_equal "$(cat "$file")" damaged
join_refused

echo "the shared place tells the moment"
restore_data
check_equal "$(cat "$file")" good
member_join 2 1

echo "lost again before its next copy, it does not get the one from after that moment"
lose 2
restore_data
check_equal "$(cat "$file")" good

echo "once it has joined, its newest copy is the right one"
member_join 2 1 --replace member-2
write later
lose 2
restore_data
check_equal "$(cat "$file")" later
member_join 2 1 --replace member-2
