# PostgreSQL on a mirrored volume keeps its rows, and can move, whatever the hosts do: a disk that hangs or is rolled back, a dead
# katena, mounts and open files of other processes, and a firewall. An expansion leaves the replicas in sync, and a clone has the rows.
#
# Tier: release
# Areas: volumes
# Tools: vm-storage
. "$ROOT/e2e/lib/drbd.sh"
drbd_begin "$ROOT/build/images/apps/postgres.tar"
database_begin
run_faults database_is_cloned secondary_boots_from_an_old_disk file_system_fails \
    secondary_dies_during_an_expansion volume_grows drain_with_a_copy_of_the_mount \
    host_has_a_bind_mount drain_with_an_open_file \
    peer_leaves_during_a_flush primary_disk_hangs primary_katena_is_dead firewall_denies_by_default
