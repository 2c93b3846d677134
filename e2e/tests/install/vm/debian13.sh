# A box with Debian 13 and Docker, from katena's installation to the purge.
. "$ROOT/e2e/lib/box_docker.sh"
box_life trixie-docker
