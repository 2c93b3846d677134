# A box with Debian 13, from its installation to the purge.
. "$ROOT/e2e/box.sh"
box_life trixie
