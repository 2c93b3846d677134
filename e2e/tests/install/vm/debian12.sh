# A box with Debian 12, from its installation to the purge.
#
# Tier: release
# Areas: install, pods
# Tools: vm-debian12
. "$ROOT/e2e/lib/box.sh"
box_life bookworm-bare
