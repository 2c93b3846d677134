# What a metered node with stock settings sends, counted at its interface: while idle, with a Lease, and while it is cut off.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 3
net_cluster_start
wait_for 60 nk 1 label node node1 node2 topology.kubernetes.io/zone=land
# The first epoch seed is computed at a low priority, which takes minutes on a busy machine. The next is due in an hour.
wait_contains 600 "create seeds.katena.io" "$KATENA" chain log --all --oneline --limit 200 --data-dir "$(net_dir 1)"
sleep 20 # for the other writes of the start
measure 3 "idle, unmetered" sleep 30
nk 1 label node --all katena.io/metered=zone
wait_for 120 is_idle 1 3
check_equal "$(peer_metric 1 metered 2) $(peer_metric 1 metered 3) $(peer_metric 2 metered 3)" "0 1 1"
connections=$(peer_metric 1 connections 3)
sleep 35 # for the probes of the direct routes that were scheduled before the label; they can take 11 KB
measure 3 "idle" sleep 360
[ "$SENT" -le $((6 * 1024)) ] ||
    fail "more than 1 KiB a minute. The last changes: $("$KATENA" chain log --all --oneline --limit 10 --data-dir "$(net_dir 1)")"
check_equal "$(peer_metric 1 connections 3)" "$connections"

write_once() { write_maps 1 one 1 768 && wait_for 60 is_idle 1 3; }
measure 3 "a write of 1 KiB" write_once

# renew COUNT
renew() {
    local _
    for _ in $(seq "$1"); do
        nk 1 patch lease leader --type merge -p "{\"spec\": {\"renewTime\": \"$(date -u +%FT%T.%6NZ)\"}}" >/dev/null
        sleep 2
    done
}
nk 1 create -f - <<YAML
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: leader}
spec: {holderIdentity: a, leaseDurationSeconds: 60}
YAML
renew 5
measure 3 "10 renewals of a Lease" renew 10
nk 1 delete lease leader
wait_for 60 is_idle 1 3

net_cut "1 2" 3
measure 3 "noticing the partition" wait_equal 100 2 net_acting 1
sleep 120 # the pauses between attempts grow
measure 3 "cut off" sleep 120
[ "$SENT" -le $((2 * 1536)) ] || fail "more than 1.5 KiB a minute"
net_heal
measure 3 "reconnecting" wait_equal 120 3 net_acting 1
