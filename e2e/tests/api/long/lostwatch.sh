# A chain switch tells more than the window of watches holds. The components of the node that lost cannot learn what was
# deleted, so it starts again in place: a pod that the other side has deleted ends, and the others do not notice.
#
# Tier: long
# Areas: api, partitions
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2; do net_node_start "$i"; done
NET_OPTIONS=(--disable tunnel)
net_node_prepare 3
net_node_start 3
wait_equal 60 3 net_acting 1

# sleeper NAME SECONDS: a pod on node 3, whose process is known by the seconds.
sleeper() {
    nk 3 run "$1" --image=katena.local/busybox:1 --overrides='{"spec": {"nodeName": "node3"}}' -- sleep "$2" >/dev/null
    nk 3 wait --for=condition=Ready "pod/$1" --timeout=120s >/dev/null
}
process() { pgrep -xf "sleep $1" || true; }
stays=$((1000000 + $$)) goes=$((6000000 + $$))
sleeper stays "$stays"
sleeper goes "$goes"
wait_for 60 net_agree
before=$(process "$stays")
if [ -z "$before" ] || [ -z "$(process "$goes")" ]; then fail "the pods' processes are not found"; fi

net_cut "1 2" "3"
nk 3 label pod stays side=lost >/dev/null # the watches of pods stand on this branch
nk 1 delete pod goes --force 2>/dev/null
head -c 1000000 /dev/zero | tr '\0' x >ballast
for n in $(seq 72); do nk 1 create configmap "ballast-$n" --from-file=ballast >/dev/null; done
net_heal

wait_for 120 grep -q "a component may have missed deletions: restarting" "$TEST_DIR/node3.log"
wait_equal 120 "" process "$goes"
net_alive 3 || fail "node 3 has ended"
check_equal "$(process "$stays")" "$before"
wait_equal 60 lost nk 1 get pod stays -o 'jsonpath={.metadata.labels.side}'
sleeper later 3600
