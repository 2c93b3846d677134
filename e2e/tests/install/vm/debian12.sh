# A box with Debian 12, from its installation to the purge.
. "$ROOT/e2e/lib/box.sh"
box_life bookworm-bare
