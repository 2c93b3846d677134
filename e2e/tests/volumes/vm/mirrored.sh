# PostgreSQL on a mirrored volume keeps every acknowledged row through each fault of drbd.sh. With CUTS=N, it gets so
# many random power cuts and partitions instead; with FAULTS, those that it names.
#
# Tier: release
# Areas: volumes
# Tools: vm-storage
. "$ROOT/e2e/lib/drbd.sh"
drbd_begin "$ROOT/build/images/apps/postgres.tar"
[ -z "${CUTS:-}" ] || SIZE=128Mi # each boot is followed by a verification
database_begin
faults=(replicas_lose_their_link primary_is_cut_off link_returns_without_katena primary_has_no_katena server_is_down
    primary_is_drained primary_shuts_down primary_loses_power secondary_loses_power both_lose_power only_one_returns
    primary_loses_its_disk secondary_loses_its_disk disk_fails_without_katena outdated_primary_returns_alone
    outdated_secondary_returns_alone outdated_replica_is_promoted)
if [ -n "${CUTS:-}" ]; then
    faults=()
    for fault in $(shuf -r -n "$CUTS" -e replicas_lose_their_link primary_is_cut_off primary_has_no_katena server_is_down \
        primary_loses_power secondary_loses_power both_lose_power); do
        cut_with "$fault"
    done
fi
[ -z "${FAULTS:-}" ] || read -ra faults <<<"$FAULTS"
run_faults "${faults[@]}"
rows_stop
sql "create extension amcheck; select bt_index_parent_check('rows_pkey', true)"
check_equal "$(sql "select count(*) from verify_heapam('rows')")" 0

echo "--cleanup leaves nothing in the kernel"
on "$active" vm 'systemctl stop katena; katena agent --cleanup'
check_no_output on "$active" vm 'losetup --all; ls /sys/class/net /sys/block | grep -e drbd -e katenam -e dm- || true; nft list tables'
