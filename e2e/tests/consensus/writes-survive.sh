# A person's writes through a healthy server all succeed, and each is applied exactly once: while another server is killed,
# and while that server is cut off from the two others, also when it then becomes the majority. They have the warning only without a quorum.
#
# Tier: full
# Areas: consensus, api
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
all_vote() { for i in 1 2 3; do wait_equal 180 3 net_acting "$i"; done; }
all_vote
nk 1 config view --raw --flatten -o json >admin.json
jq -r '.clusters[0].cluster["certificate-authority-data"] | @base64d' admin.json >ca.pem
jq -r '.users[0].user | .["client-certificate-data", "client-key-data"] | @base64d' admin.json >admin.pem

# writers_start NAME: they write through node 1. One appends to a list of the ServiceAccount NAME, and one creates ConfigMaps.
writers_start() {
    local kind
    phase=$1 writers=()
    nk 1 create serviceaccount "$phase"
    for kind in append create; do
        : >"$phase-$kind.log"
        python3 "$ROOT/e2e/fakes/numbered_writes.py" 10.99.0.1:6443 "$kind" "$phase" >>"$phase-$kind.log" &
        writers+=($!)
    done
    await_writes
}

writers_stop() {
    touch "$phase.stop"
    wait "${writers[0]}"
    wait "${writers[1]}"
    check_no_failure
}

check_no_failure() { ! grep failed "$phase"-*.log || violated "a write through a healthy server has failed"; }
count() { grep -c "$2" "$1" || true; }
has_more() { [ "$(count "$1" "$2")" -ge "$3" ] || grep -q failed "$1"; }

# await_writes [TEXT]: until each writer has logged ten more writes, with that text.
await_writes() {
    local log
    for log in "$phase"-*.log; do wait_for 60 has_more "$log" "${1:-ok}" $(($(count "$log" "${1:-ok}") + 10)); done
    check_no_failure
}

applied() {
    case $2 in
    append) nk "$1" get serviceaccount "$phase" -o 'jsonpath={.imagePullSecrets[*].name}' | xargs ;;
    create) nk "$1" get configmaps -l "writer=$phase" -o 'jsonpath={range .items[*]}{.data.number}{"\n"}{end}' | sort -n | xargs ;;
    esac
}

# A merge keeps the order of a server's writes, so it is over when a later one has arrived.
check_applied_once() {
    local i kind got wanted
    all_vote
    for i in 1 2 3; do wait_for 90 nk "$i" get configmap "$phase-end"; done
    wait_for 90 net_agree
    for kind in append create; do
        wanted=$(seq -s ' ' "$(count "$phase-$kind.log" ok)")
        for i in 1 2 3; do
            got=$(applied "$i" $kind)
            [ "$got" = "$wanted" ] || violated "$kind: writes 1 to ${wanted##* } were acknowledged, and node $i has: $got"
        done
    done
}

echo "another server is killed"
writers_start crash
net_end 2 KILL
wait_equal 60 2 net_acting 1
await_writes
writers_stop
! grep -m1 warned crash-*.log || violated "a server with a quorum has warned"
nk 1 create configmap crash-end
net_node_start 2
check_applied_once

echo "the server is cut off"
writers_start partition
net_cut 1 "2 3"
await_writes warned
writers_stop
nk 1 create configmap partition-end
net_heal
check_applied_once

# It then adopts the block that it had staged when the link broke, and replays what it has written since.
echo "the others lose their power, and the server becomes the majority by a taint"
program() { nk "$1" --as robot --as-group katena:programs --as-group system:masters "${@:2}"; }
writers_start taint
net_cut 1 "2 3"
await_writes warned
for i in 2 3; do net_end "$i" KILL; done
net_follow_advice 1 program 1 create configmap taint-lock
wait_for 60 program 1 create configmap taint-lock
await_writes warned
writers_stop
nk 1 create configmap taint-end
net_heal
for i in 2 3; do
    net_node_start "$i"
    wait_for 90 program "$i" get configmap taint-lock
done
check_applied_once
