# A server and an agent that have run before start with settings that endanger data, and raise an alert until those are gone.
#
# Tier: ci
# Areas: node, backup
. "$ROOT/e2e/lib/faults.sh"
NET_OPTIONS=(--disable "ingress,dns")
net_begin 2
mkdir backup
backup=(--control-plane-only --backup "$PWD/backup" --backup-key none)
condition() { nk 1 get node node2 -o "jsonpath={.status.conditions[?(@.type=='${1:-UnsafeSetting}')].status}"; }

net_node_start 1 "${backup[@]}"
net_agent_start 2
net_end 2 TERM
net_end 1 TERM

mkdir -p "$(net_dir 2)"/agent/{containerd,etc/containerd}
own_files=("$(net_dir 2)"/{shares/family/letter,csi/notes})
for file in "${own_files[@]}"; do install -D /dev/null "$file"; done
net_node_start 1 "${backup[@]}" --backup-keep 7 --retention 7
net_agent_spawn 2 --eviction-hard 'nodefs.available<99.9%'
wait_for 60 has_problem 1 UnsafeSetting "backup-keep is 7"
wait_for 60 has_problem 1 UnsafeSetting "which has the files of k3s"
check_contains "$(nk 1 get node node2 -o json)" "that threshold is ignored"
check_equal "$(condition) $(condition DiskPressure)" "True False"

echo "the alerts end with their causes"
net_end 2 TERM
net_end 1 TERM
rm -r "$(net_dir 2)/agent"
net_node_start 1 "${backup[@]}" --backup-keep 7d
net_agent_spawn 2
wait_equal 60 False condition
wait_equal 60 "" problems 1 UnsafeSetting
ls "${own_files[@]}"
