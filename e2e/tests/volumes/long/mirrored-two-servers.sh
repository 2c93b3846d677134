# Who decides about a mirrored volume where two servers have no quorum: the witness, or a taint. DRBD is a stand-in here:
# see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes, partitions
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 2
check_contains "$(mirrored message)" "With two servers"
drbd_of() { in_net "$1" bin/drbdsetup events2 all --now; }
writes() { drbd_of "$1" | grep "role:Primary suspended:no"; }
links() { in_net "$active" bin/drbd-test "$1"; }
side_has() { "$KATENA" partition status --data-dir "$(net_dir "$1")" -o json | jq -e ".$2"; }
has_no_majority() { side_has "$1" 'majority | not'; }
# Longer than every timer that could lead to a decision.
stays_suspended() {
    wait_for 60 has_no_majority "$active"
    sleep 25
    check_contains "$(drbd_of "$active")" suspended:fencing
    check_output_lacks role:Primary drbd_of "$passive"
}

echo "the secondary dies"
ASKED=$active
host_dies "$passive"
wait_equal 60 Degraded mirrored reason
wait_for 30 writes "$active"
net_node_start "$passive"
stand_in_settle

echo "the primary dies"
in_db "$ASKED" "echo one >/data/rows; sync /data/rows"
ASKED=$passive began=$SECONDS
host_dies "$active"
wait_equal 120 "$passive" runs_on "$ASKED"
echo "the pod runs again after $((SECONDS - began)) s"
net_node_start "$active"
stand_in_settle
check_equal "$(in_db "$ASKED" "cat /data/rows")" one
check_no_output find "$TEST_DIR"/node?/storage -name '*.retained'

echo "the switch fails"
before=$active
net_switch_off
links cut
stays_suspended
net_heal
links heal
wait_for 60 writes "$active"
stand_in_settle
check_equal "$active" "$before"

echo "only the path between them fails"
net_cut 1 2
links cut
wait_for 60 writes "$passive"
wait_for 60 writes "$active"
net_heal
links heal
wait_equal 120 ImageRetained mirrored reason
check_equal "$(find "$TEST_DIR"/node?/storage -name '*.retained' -print -delete | wc -l)" 1
stand_in_settle

version_of() { nk "$1" get "$2" -o 'jsonpath={.metadata.resourceVersion}'; }
# returns_late NODE SIZE COMMAND...: that node writes alone and dies. The command brings the other back, which changes the record
# for a larger claim, and whose longer branch prevails. When the servers meet again, the first is still the primary.
returns_late() {
    local i made version other=$((3 - $1))
    wait_for 60 writes "$1"
    host_dies "$1"
    "${@:3}"
    wait_for 60 side_has "$other" majority
    nk "$other" patch pvc data-db-0 -p "{\"spec\": {\"resources\": {\"requests\": {\"storage\": \"$2\"}}}}"
    ASKED=$other wait_equal 60 "$2" record .storage
    for i in $(seq 50); do made=$(nk "$other" create configmap "node$other-$SECONDS-$i" -o name 2>/dev/null); done
    version=$(version_of "$other" "$made")
    sleep 60 # for which a replica that was attached anew waits anyway
    in_net "$other" bin/drbd-test cut
    net_node_start "$1"
    wait_for 60 side_has "$other" quorum
    sleep 25
    check_output_lacks "role:Primary suspended:no" drbd_of "$other"
    check_equal "$(version_of "$1" "$made")" "$version" # it was not replayed
    check_equal "$(record '[.primary, .inSync, .storage] | join(" ")')" "node$1 false $2"
    in_net "$other" bin/drbd-test heal
    stand_in_settle
    check_equal "$active" "$1"
    check_no_output find "$TEST_DIR"/node?/storage -name '*.retained'
}

echo "an outdated secondary boots alone"
ASKED=$active
host_dies "$passive"
wait_equal 60 Degraded mirrored reason
returns_late "$active" 120Mi net_node_start "$passive"

echo "an outdated primary gets its network back"
ASKED=$passive
net_lose_gateway "$active"
net_cut 1 2
links cut
returns_late "$passive" 140Mi net_heal

echo "without a witness, a taint decides"
wait_for 60 "$KATENA" partition witness none --data-dir "$(net_dir "$ASKED")"
ASKED=$passive
host_dies "$active"
wait_for 60 has_no_majority "$passive"
sleep 25
check_output_lacks role:Primary drbd_of "$passive"
nk "$ASKED" taint node "node$active" node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
wait_equal 120 "$passive" runs_on "$ASKED"
check_equal "$(in_db "$ASKED" "cat /data/rows")" one
net_node_start "$active"
stand_in_settle
