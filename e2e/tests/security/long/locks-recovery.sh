# Locks outlast a new encryption key, a snapshot, a cluster reset and a restore. Earlier signatures do not.
#
# Tier: long
# Areas: security, backup
. "$ROOT/e2e/lib/locks.sh"
trap members_finish EXIT
mkdir disk
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/disk\nbackup-key: "%s"\n' "$TEST_DIR" "$("$KATENA" backup key)" >"$KATENA_CONFIG"
# holds MEMBER OLD NEW
holds() {
    check_equal "$(pin "$1")" "$2"
    check_contains "$(mkatena "$1" lock --list)" default/till
    check_fails "locked by" mk "$1" delete secret/till
    till "$3" | mkatena "$1" apply --key ana --key bob -f -
    mkatena "$1" chain verify
}
member_start 1
wait_for 60 mkatena 1 upgrade finish
till 1 | mk 1 apply -f -
mkatena 1 lock secret/till --key ana --key bob --key eva --threshold 2
mkatena 1 node rotate-sealing-key

echo "the first key no longer decrypts it"
member_end 1 TERM
mv "$(member_dir 1)/pki/seal-later.json" .
member_start 1
check_fails "cannot be decrypted" mk 1 get secret/till
member_end 1 TERM
mv seal-later.json "$(member_dir 1)/pki/"
member_start 1

echo "a node that joins"
member_join 2 1
check_contains "$(mkatena 2 chain verify)" "started from a snapshot"
holds 2 1 2
wait_equal 30 2 pin 1

echo "a reset"
change=$(till 9 | pending mkatena 1 apply --key ana -f -)
member_end 2 KILL
member_end 1 TERM
mkatena 1 server --cluster-reset
member_start 1
check_fails "for another cluster" mkatena 1 approve "$change" --key bob --yes
holds 1 2 3

echo "a partial restore, and a whole one"
wait_for 60 mkatena 1 backup now
moment=$(date -u +%FT%T.%6NZ)
holds 1 3 4
check_fails "locked by" mkatena 1 restore secret/till -n default --at "$moment" --overwrite -y
mkatena 1 restore secret/till -n default --at "$moment" --as copy -y
mk 1 delete secret/copy
member_end 1 TERM
member_wipe 1
mkatena 1 restore --node-name member-1 --at "$moment"
member_start 1
holds 1 3 5
