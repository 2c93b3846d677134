# `katena server --cleanup` removes the cgroup of a pod that has one of its own.
#
# Tier: long
# Areas: pods
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 1
net_cluster_start
net_who_pod limited 1 | sed '/image:/a\    resources: {limits: {memory: 32Mi}}' | nk 1 create -f -
wait_contains 60 "limited serves" nk 1 logs limited
uid=$(nk 1 get pod limited -o 'jsonpath={.metadata.uid}')
cgroups() { compgen -G "/sys/fs/cgroup/*/katena/pod$uid" || compgen -G "/sys/fs/cgroup/katena/pod$uid" || true; }
check_contains "$(cgroups)" "$uid"
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
check_no_output cgroups
