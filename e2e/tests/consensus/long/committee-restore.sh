# A backup of a cluster with a committee restores to one voter, and the committee forms again.
#
# Tier: long
# Areas: consensus, backup
trap members_finish EXIT
status() { mkatena 1 committee status -o json | jq -c '[.size, .servers, [.voters[] | .name[7:] + .seat]]'; }
is_final() { mk 1 get --raw /katena/v1/status | jq -e '.head == .final'; }
export KATENA_CONFIG=$TEST_DIR/config.yaml
mkdir "$TEST_DIR/disk"
key=$(KATENA_CONFIG=/dev/null "$KATENA" backup key)
printf 'backup: %s\nbackup-key: "%s"\n' "$TEST_DIR/disk" "$key" >"$KATENA_CONFIG"

# The first server is metered, so it ends up on standby. Only it makes backups.
grow() {
    for i in 2 3 4; do KATENA_CONFIG=/dev/null member_join $i 1; done
    wait_equal 120 '[3,4,["2Voter","3Voter","4Voter"]]' status
    wait_for 60 is_final
}
member_start 1
mkatena 1 upgrade finish
mkatena 1 committee enable --size 3 --replace-after 1s
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "member-1", "labels": {"katena.io/metered": "true"}}}'
mk 1 create configmap kept
grow
mkatena 1 backup now
for i in 1 2 3 4; do
    member_end $i KILL
    member_wipe $i
done

mkatena 1 restore
member_start 1
wait_equal 60 '[3,1,["1Voter"]]' status
grow
mk 4 get configmap kept
mkatena 1 chain verify --state
