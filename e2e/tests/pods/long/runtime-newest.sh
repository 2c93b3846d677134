# The host's containerd is upgraded from Debian's to the newest under a running pod.
#
# Tier: release
# Areas: pods
# Tools: containerd-newest, runtime
. "$ROOT/e2e/lib/runtime.sh"
runtime_check_upgrade "$(runtime_path "$CONTAINERD_NEWEST")" "${CONTAINERD_NEWEST#v}"
