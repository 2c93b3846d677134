# The disk of one of three nodes is full: it says so at once, nobody waits for it, and it goes on when there is room.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
trap 'net_finish; umount "$(net_dir 3)"' EXIT
net_begin 3
for i in 1 2; do net_node_start "$i"; done
mkdir -p "$(net_dir 3)"
mount -t tmpfs -o size=14m none "$(net_dir 3)"
net_node_start 3
wait_equal 20 3 net_acting 1
nk 1 create namespace full >/dev/null

echo "all write until node 3 cannot"
head -c 400000 /dev/zero | tr '\0' x >filler
for round in $(seq 60); do
    ! grep -q 'was not written' "$TEST_DIR/node3.log" || break
    nk $((round % 3 + 1)) -n full create configmap "filler-$round" --from-file=filler --request-timeout 10s >/dev/null 2>refused ||
        grep 'disk' refused || fail "a write is not answered: $(cat refused)"
done
grep 'was not written' "$TEST_DIR/node3.log" >/dev/null || fail "node 3 has room for everything: $(df "$(net_dir 3)")"
# Pages that become free, also seconds later, may let it write some more blocks after the first failure.
refuses() {
    nk 3 -n full create configmap "more-$(date +%s%N)" --from-file=filler --request-timeout 10s >/dev/null 2>refused && return 1
    grep -q 'disk' refused || cat refused >>unanswered
    grep -qE 'disk (of this node )?is full' refused && ! net_ready 3 &&
        [[ $(nk 3 get --raw /readyz/etcd 2>&1) = *"its disk is full"* ]] &&
        [[ $(nk 3 get --raw /metrics/slis) = *'kubernetes_healthcheck{name="etcd",type="readyz"} 0'* ]]
}
wait_for 90 refuses
[ ! -e unanswered ] || fail "a write is not answered: $(cat unanswered)"
for path in '/readyz?exclude=etcd' /livez/etcd; do check_equal "$(nk 3 get --raw "$path")" ok; done
nk 1 -n full create configmap by-one >/dev/null
check_fails "its disk is full" nk 3 get namespace full
nk 3 get --raw '/api/v1/namespaces/full?resourceVersion=0' >/dev/null # its old state can still be read
counts_as_down() {
    nk 1 -n full create configmap "more-$(date +%s%N)" --from-file=filler >/dev/null
    "$KATENA" node list --data-dir "$(net_dir 1)" -o json | jq -e '.items[2].live | not'
}
wait_for 90 counts_as_down
check_fails "is running" "$KATENA" node remove --force node3 --data-dir "$(net_dir 1)"

echo "there is room again"
mount -o remount,size=200m "$(net_dir 3)"
wait_for 20 net_ready 3
nk 3 -n full create configmap by-three >/dev/null
wait_for 20 net_agree
