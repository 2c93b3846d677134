# Servers that lose all links at once connect again, although they lack the CPU time for that many handshakes at once.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/gossip.sh"
. "$ROOT/e2e/lib/cpu_limit.sh"
cpu_limit_begin 25000 100000
trap 'net_finish; rmdir "$CPU_LIMITED"' EXIT
net_begin 17
for i in $(seq 17); do net_node_start "$i"; done
wait_equal 180 17 net_acting 1
wait_for 180 has_few_connections 17

for i in $(seq 17); do net_end "$i" KILL; done
# shellcheck disable=SC2046 # each is a side
net_cut $(seq 17)
for i in $(seq 17); do net_spawn "$i"; done
for i in $(seq 17); do net_wait_ready "$i"; done
for i in $(seq 17); do net_pid "$i" >"$CPU_LIMITED/cgroup.procs"; done
net_heal
began=$SECONDS
has_connected() { sleep 5 && [ "$(net_acting 1)" = 17 ]; } # asking takes their CPU time
wait_for 300 has_connected
echo "connected after $((SECONDS - began)) s"
for i in $(seq 17); do net_pid "$i" >"$CPU_LIMITED/../cgroup.procs"; done
write_final 1 connected
