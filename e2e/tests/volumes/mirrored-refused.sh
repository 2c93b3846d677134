# A node without DRBD says so on a mirrored claim, and starts no pod on a plain directory.
#
# Tier: full
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
if modprobe --dry-run drbd 2>/dev/null; then skip "this kernel has DRBD"; fi
kept_begin 1 "$ROOT/build/images/busybox.tar"
CLASS=mirrored kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_for 60 told 1 "ProvisioningFailed.*node node1: the kernel has no module drbd"
check_equal "$(nk 1 get pvc,pod -o 'jsonpath={.items[*].status.phase}')" "Pending Pending"
