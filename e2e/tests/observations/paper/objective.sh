# A Service is stopped for 90 s while one of its three witnesses lies. The record is compared with an outside prober.
#
# Tier: manual
# Areas: observations
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
. "$ROOT/e2e/lib/observing.sh"
net_begin 3
net_cluster_start
wait_for 60 katena upgrade finish
web_start node1
address=$(field service/web .spec.clusterIP)
cpu_ms() { awk '{print ($14 + $15) * 10}' "/proc/$(control_of "$(net_pid 2)")/stat"; }
height() { k get --raw /katena/v1/status | jq .head; }
responds() { in_net 2 curl -sf -m 1 --noproxy '*' -o /dev/null "http://$address/"; }
witness_lies 3
objective web '{}'
await_state web Met
sleep 45 # the last write is followed by the seed of its epoch
cpu=$(cpu_ms) blocks=$(height)
sleep 60
cpu=$(($(cpu_ms) - cpu)) blocks=$(($(height) - blocks))
check_equal "$(field slo/web '.status.breaches | length')" 0

k scale deployment web --replicas 0
while responds; do sleep 0.2; done
began=$(now_ms)
sleep 90
k scale deployment web --replicas 1
wait_for 120 responds
outside=$((($(now_ms) - began + 500) / 1000))
await_state web Met
check_equal "$(field slo/web '.status.breaches | length')" 1
recorded=$(field slo/web '.status.breaches[0] | (.end | fromdate) - (.start | fromdate)')
difference=$((recorded - outside))
report <<END
Three witnesses, of which one lies, probe every 5 s: one breach of $recorded s; an outside prober saw $outside s
  within one interval: $([ "${difference#-}" -le 5 ] && echo met || echo MISSED)
  a minute without a change: $blocks blocks, and $cpu ms of CPU time for a whole node
END
