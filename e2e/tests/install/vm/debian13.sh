# A box with Debian 13 and Docker, from katena's installation to the purge.
#
# Tier: release
# Areas: install
# Tools: vm-debian13
. "$ROOT/e2e/lib/box_docker.sh"
box_life trixie-docker
