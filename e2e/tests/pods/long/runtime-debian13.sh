# The host's containerd is upgraded from Debian 12's to Debian 13's under a running pod.
#
# Tier: release
# Areas: pods
# Tools: containerd-debian13
. "$ROOT/e2e/lib/runtime.sh"
runtime_check_upgrade "$TOOLS/containerd-trixie/usr/bin" 1.7.
