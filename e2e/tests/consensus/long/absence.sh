# One of two servers is dead while five operators renew their Leases, and objects change. The survivor's memory stays flat, its
# disk grows only by the changes, and the other server catches up, also across a fork. Prints the figures of
# docs/operations/capacity.md; CHANGES says how many, with four renewals for each.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/faults.sh"
changes=${CHANGES:-5000}
net_begin 2
for i in 1 2; do
    disk_in_memory "$i"
    net_node_start "$i"
done
wait_equal 60 2 net_acting 1
nk 1 create serviceaccount client
nk 1 create clusterrolebinding client --clusterrole cluster-admin --serviceaccount default:client
TOKEN=$(nk 1 create token client --duration 24h)
export TOKEN
client() { python3 -B "$ROOT/e2e/clients/history/absence.py" https://10.99.0.1:6443 "$(net_dir 1)" "$@"; }
chain() { nk "$1" get --raw /metrics | awk -v name="katena_chain_$2_height" '$1 == name {print $2}'; }
memory_kib() { awk '/^RssAnon/ {print $2}' "/proc/$(net_pid 1)/status"; }
disk_kib() { du -sk "$(net_dir 1)" | cut -f1; }
cpu_ms() { awk '{print ($14 + $15) * 10}' "/proc/$(net_pid "$1")/stat"; }
client create

net_cut 1 2
wait_equal 60 1 net_acting 2
nk 2 create configmap forked
net_end 2 KILL
wait_equal 60 witness net_side 1
client run 4000 # fills the caches

height=$(chain 1 head) memory=$(memory_kib) disk=$(disk_kib)
client run "$changes"
blocks=$(($(chain 1 head) - height)) memory=$(($(memory_kib) - memory)) disk=$(($(disk_kib) - disk))
echo "$changes changes and $((4 * changes)) renewals: $blocks blocks, $memory KiB of memory, $disk KiB of disk"
((blocks <= changes + 50)) || fail "renewals are written"
((memory < 2048)) || fail "the memory grows"

net_heal
height=$(chain 1 head) began=$SECONDS cpu=$(cpu_ms 1)
net_spawn 2
is_final() { sleep 0.5 && [ "$(chain 2 final)" -ge "$height" ]; }
wait_for 600 is_final
echo "catching up with $height blocks: $((SECONDS - began)) s, $(($(cpu_ms 1) - cpu + $(cpu_ms 2))) ms of CPU time"
wait_for 60 nk 1 get configmap forked
check_equal "$(nk 2 get configmap changed -o 'jsonpath={.data.number}')" $((changes - 1))
