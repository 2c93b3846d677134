# A node arms systemd's watchdog, and disarms it before a release takes over that would not feed it.
#
# Tier: full
# Areas: node
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/watchdog.sh"
. "$ROOT/hack/lib/release.sh"
trap watchdog_finish EXIT
first_release=$(release_build)
starts() { grep -c "server: ready" "$(member_log 1)"; }

# reload_with BINARY
reload_with() {
    local before
    before=$(starts)
    cp --remove-destination "$1" katena
    kill -USR2 "$(member_pid 1)"
    wait_equal 60 $((before + 1)) starts
}

cp "$KATENA" katena
KATENA=$PWD/katena member_start 1
wait_equal 60 1 starts
wait_equal 30 "$ARMED" uniq notified

reload_with "$KATENA"
wait_equal 30 "$ARMED
WATCHDOG_USEC=0
$ARMED" uniq notified

reload_with "$first_release"
wait_equal 30 WATCHDOG_USEC=0 tail -1 notified
mk 1 create configmap served
