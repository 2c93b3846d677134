# A signed program goes from node to node and restarts no pod. One that does not run, crashes or hangs is left again.
#
# Tier: long
# Areas: install
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
cp "$KATENA" katena
NET_PROGRAMS=([1]=$PWD/katena [2]=$PWD/katena)
NET_OPTIONS=(--release-key "$("$KATENA" release key ours)")
"$KATENA" release key theirs
net_begin 2
net_node_prepare 1
net_node_start 1
net_node_start 2 --control-plane-only

program=release/katena-$(dpkg --print-architecture)
upgrade() { "$KATENA" upgrade "$@" --data-dir "$(net_dir 1)"; }
states() { upgrade status -o json | jq -r '.update | [.["node.node1"], .["node.node2"]] | unique | join(", ")'; }
stopped() { upgrade status | grep "The upgrade has stopped: .*$1"; }
runs() { cmp "/proc/$(net_pid "$1")/exe" "$2"; }
container() { nk 1 get pod stays -o 'jsonpath={.status.containerStatuses[0].containerID}'; }
offer() { # KEY OPTION...
    "$KATENA" release sign "$1" 99.0 release
    upgrade start release --trial 2s "${@:2}"
}
# As systemd does.
restart_ended() {
    if ! net_alive 1; then net_spawn 1; elif ! net_alive 2; then net_spawn 2 --control-plane-only; else return 1; fi
}

nk 1 run stays --image katena.local/busybox:1 -- sleep 9999
nk 1 wait --for=condition=Ready pod/stays --timeout=120s
first=$(container)
mkdir release
{ cat katena && echo later; } | tee later >"$program"

offer theirs
wait_equal 60 "refuses: it is not signed by this node's release-key" states
offer ours --window "$(date -d '+2 hours' +%R)-$(date -d '+3 hours' +%R)"
wait_equal 60 "waits for the window" states
runs 1 katena

echo "one after the other"
offer ours
looks=0
until [ "$(states)" = "done" ]; do
    [ "$(states)" != trying ] || fail "both at once"
    [ $((++looks)) -lt 400 ] || fail "$(upgrade status)"
    sleep 0.3
done
runs 1 later
runs 2 later
cmp katena "$KATENA"

echo "no program" >"$program"
check_fails "not the binary that was signed" upgrade start release
offer ours
wait_for 60 stopped "does not run"
for ending in 'kill -KILL $$' 'exec sleep 9999'; do
    echo "a program that does: $ending"
    # shellcheck disable=SC2016 # for that program
    printf '#!/bin/sh\n[ "$1" != server ] || %s\n' "$ending" >"$program"
    offer ours --timeout 1s
    wait_for 60 restart_ended
    wait_for 60 stopped "did not start"
    runs 1 later
    runs 2 later
done

echo "a program that is installed later counts"
{ cat katena && echo installed; } >next
chmod +x next
mv next katena
kill -USR2 "$(net_pid 1)"
wait_for 60 runs 1 katena
wait_for 60 nk 1 exec stays -- true
check_equal "$(container)" "$first"
