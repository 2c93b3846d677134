# One office and SHOPS shops with stock settings: all get a change, and then nobody writes.
#
# Tier: long
# Areas: links
. "$ROOT/e2e/lib/links.sh"
# shellcheck disable=SC2034 # of links.sh
LINK_OPTIONS=()
SHOPS=${SHOPS:-3}
mapfile -t shops < <(seq 2 $((SHOPS + 1)))
cluster_start 1
put 1 prices 1
export_apps 1
for i in "${shops[@]}"; do
    cluster_start "$i"
    link_up 1 "$i" "shop-$i"
    subscribe "$i" >/dev/null
done
healthy() { mk 1 get clusterlinks -o json | jq '[.items[].status.conditions[]? | select(.status == "True")] | length / 3'; }
wait_equal 180 "$SHOPS" healthy
put 1 prices 2
for i in "${shops[@]}"; do wait_equal 120 2 value "$i" prices; done
wait_equal 60 Synced reason 2 linksubscription/apps Synced

# Each audit waits for every shop's next poll.
cpu_ms() { awk -v tick="$(getconf CLK_TCK)" '{print int(($14 + $15) * 1000 / tick)}' "/proc/$(member_pid 1)/stat"; }
heights="$(height 1) $(height 2)" cpu=$(cpu_ms) began=$SECONDS
for _ in 1 2; do check_equal "$(mkatena 1 chain verify --anchors | grep -c 'saw it (1 of 1 anchors)')" "$SHOPS"; done
check_equal "$(height 1) $(height 2)" "$heights"
echo "an office with $SHOPS idle shops, audited twice: no block and $(($(cpu_ms) - cpu)) ms of CPU time in $((SECONDS - began)) s," \
    "$(awk '/^RssAnon/ {print int($2 / 1024)}' "/proc/$(member_pid 1)/status") MiB of anonymous memory" | tee figures

echo "a shop that wants an anchor each second does not make the office write"
mk 2 patch clusterlink office --type=merge -p '{"spec": {"pollInterval": "1s", "anchorInterval": "1s"}}'
wait_equal 60 1 mk 1 get clusterlink shop-2 -o 'jsonpath={.status.peerPollSeconds}'
before=$(height 1)
for _ in 1 2 3 4; do mkatena 1 chain verify --anchors shop-2; done
check_equal "$(height 1)" "$before"
wait_equal 60 Stale reason 2 clusterlink/office Anchored

echo "nor does one that keeps changing what it reports, beyond a burst"
began=$SECONDS
for i in $(seq 20 -1 1); do
    mk 2 patch clusterlink office --type=merge -p "{\"spec\": {\"pollInterval\": \"${i}s\"}}" >/dev/null
done
mkatena 1 chain verify --anchors shop-2
[ $(($(height 1) - before)) -le $((12 + (SECONDS - began) / 60)) ]

echo "an object that failed is retried without a new version"
put 2 taken ours
mk 2 patch clusterlink office --type=merge -p '{"spec": {"anchorInterval": "1h"}}'
put 1 taken theirs
wait_contains 60 "exists already" sync_message 2
mk 2 delete configmap taken
wait_equal 60 theirs value 2 taken
