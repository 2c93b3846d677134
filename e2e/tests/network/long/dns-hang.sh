# A DNS process that hangs is replaced although nothing changes in the cluster, also while the control plane is dead. One that
# is idle is left alone.
#
# Tier: long
# Areas: network, node
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
expect_crashes
NET_OPTIONS=(--disable ingress)
net_begin 1
server_of() { pgrep -P "$(processes_of "$1" | paste -sd,)" -x katena-dns; }
lookup() { in_net 1 dig +short +tries=1 +time=1 @10.43.0.10 kubernetes.default.svc.cluster.local; }
wait_for 60 node_started
idle=$(server_of "$(node_pid)")
net_cluster_start
wait_equal 60 10.43.0.1 lookup

# hang PID
hang() {
    kill -STOP "$1"
    wait_for 90 eval "! pid_running $1"
    wait_equal 60 10.43.0.1 lookup
}
hang "$(server_of "$(net_pid 1)")"

echo "without the control plane"
server=$(server_of "$(net_pid 1)")
kill -STOP "$(net_pid 1)"
kill -KILL "$(control_of "$(net_pid 1)")"
hang "$server"
kill -CONT "$(net_pid 1)"
net_wait_ready 1

check_equal "$(server_of "$(node_pid)")" "$idle"
