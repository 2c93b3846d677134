# The host's containerd is upgraded from Debian 12's to Debian 13's under a running pod.
. "$ROOT/e2e/lib/runtime.sh"
runtime_check_upgrade "$TOOLS/containerd-trixie/usr/bin" 1.7.
