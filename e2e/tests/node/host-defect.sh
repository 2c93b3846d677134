# A running node reports a cgroup controller that its host lacks, with the remedy, until the host has it.
#
# Tier: full
# Areas: node
. "$ROOT/e2e/lib/faults.sh"
NET_OPTIONS=(--disable "ingress,dns")
net_begin 1
echo cpu memory >controllers
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    hide="mount --bind $PWD/controllers /sys/fs/cgroup/cgroup.controllers"
else
    hide="mount -t tmpfs none /sys/fs/cgroup/pids"
fi
printf '#!/bin/sh\nexec unshare --mount sh -ec %s %q "$@"\n' "'$hide; exec \"\$0\" \"\$@\"'" "$KATENA" >without-pids
chmod +x without-pids
condition() { nk 1 get node node1 -o 'jsonpath={.status.conditions[?(@.type=="HostDefect")].status}'; }

NET_PROGRAMS[1]=$PWD/without-pids
net_node_start 1
wait_equal 60 True condition
wait_for 30 has_problem 1 HostDefect cgroup_enable=pids
has_event() { [[ $(nk 1 get events -A --field-selector involvedObject.name=node1) == *cgroup_enable=pids* ]]; }
wait_for 30 has_event

net_end 1 TERM
NET_PROGRAMS=()
net_node_start 1
is_cleared() { said=$(condition) && [ "$said" != True ]; }
wait_for 60 is_cleared
