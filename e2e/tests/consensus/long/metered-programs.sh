# Through a metered server, a program's requests cross the link and are current. The reads of a person, and of a program
# with the label Available, send nothing over it, and neither does an idle watch.
#
# Tier: long
# Areas: consensus, partitions
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
net_begin 3
net_far 3 300 # a read that follows a write arrives before its block does
MAPS=https://10.99.0.3:6443/api/v1/namespaces/default/configmaps
# as ACCOUNT PATH [OPTION...]: a request through node 3, from its own network.
as() { in_net 3 curl -ksS --fail-with-body -H "Authorization: Bearer $(<"$1.token")" "$MAPS$2" "${@:3}"; }
create() { as "$1" "" --json "{\"metadata\": {\"name\": \"$2\"}}" >/dev/null; }
traffic() { nk_inside 3 get --raw /metrics | grep -E '^katena_peer_(sent_bytes|received_frames)'; }
# is_silent COMMAND...: node 3's links carry nothing while it runs, or in the 4 s after it. Retry it because of heartbeats.
is_silent() {
    local before
    before=$(traffic) && "$@" && sleep 4 && [ "$(traffic)" = "$before" ]
}

for i in 1 2; do net_node_start "$i"; done
start_far
wait_equal 300 3 net_acting 1
for account in program flux; do
    nk 1 create serviceaccount "$account"
    nk 1 create rolebinding "$account" --clusterrole edit --serviceaccount "default:$account"
    nk 1 create token "$account" >"$account.token"
done
nk 1 label serviceaccount flux katena.io/partition-policy=Available
wait_for 120 as program ""
check_equal "$(peer_metric 1 metered 3) $(peer_metric 2 metered 3)" "1 1"

echo "a program sees a write through another server at once, and its own is seen there"
for i in 1 2; do
    wait_for 120 is_silent true
    nk "$i" create configmap "by$i"
    as program "/by$i" >/dev/null || violated "node 3 lacks a write through node $i"
    create program "for$i"
    nk "$i" get configmap "for$i"
done

echo "only the reads of a program without the label cause traffic"
wait_for 120 is_silent nk_inside 3 get configmap by1
wait_for 60 is_silent as flux /by1
before=$(traffic)
as program /by1 >/dev/null
check_output_differs "$before" traffic

echo "the link is idle again, also while a program watches"
as program "?watch=1" --no-buffer >events 2>&1 &
wait_for 60 grep '"for2"' events
wait_for 60 is_silent true
# A program's write is shown only when it is final. Node 3 may show a person's write from a block that then loses a short
# fork, which ends the watch with 410.
in_net 1 curl -ksS --fail-with-body -H "Authorization: Bearer $(<program.token)" "${MAPS/10.99.0.3/10.99.0.1}" \
    --json '{"metadata": {"name": "watched"}}' >/dev/null
wait_for 60 grep '"watched"' events
wait_for 60 is_silent true
pid_running $! || fail "the watch has ended: $(tail -c 500 events)"

echo "with the label, a program works while the link is down"
net_cut "1 2" 3
check_fails ServiceUnavailable as program /by1
as flux /by1 >/dev/null
create flux alone
net_heal
wait_for 180 nk 1 get configmap alone
wait_for 120 as program /alone
wait_for 120 is_silent true
