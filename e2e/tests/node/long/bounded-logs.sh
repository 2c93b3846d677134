# The logs of containerd and runc are limited, also those of a containerd that an earlier katena has started, and so is the
# node's own under OpenRC.
#
# Tier: long
# Areas: node, pods
wait_for 60 node_started
log=$DATA_DIR/containerd/containerd.log
# grow FILE MIB
grow() { { head -c "$2M" /dev/zero | tr '\0' '\n' && echo newest; } >>"$1"; }
# is_within FILE KIB: it and its older part.
is_within() { [ "$(stat -c %s "$1" "$1.1" | sort -n | tail -1)" -le $(($2 * 1024)) ] && [ -e "$1.1" ]; }

k run app --image katena.local/busybox:1 -- sleep 1000
k wait --for condition=Ready pod/app --timeout 120s
containerd=$(<"$DATA_DIR/containerd/containerd.pid")
node_end TERM
node_start
wait_for 60 node_started
grow "$log" 9
wait_for 60 is_within "$log" 4096
grep -q newest "$log.1"

echo "containerd goes on at the beginning of the file, and failed execs do not fill the memory"
id=$(k get pod app -o 'jsonpath={.status.containerStatuses[0].containerID}')
runc_log=$DATA_DIR/containerd/state/io.containerd.runtime.v2.task/k8s.io/${id#*//}/log.json
missing=/$(head -c 10000 /dev/zero | tr '\0' x)
for _ in 1 2 3 4 5 6 7 8; do k exec app -- "$missing" &>/dev/null || true; done
wait_for 60 is_within "$runc_log" 64
check_fails '"/absent"' k exec app -- /absent
wait_for 60 grep -q /absent "$log"
is_within "$log" 4096
check_equal "$(<"$DATA_DIR/containerd/containerd.pid")" "$containerd"
k delete pod app --grace-period 1

echo "under OpenRC, while the node runs and when it cannot start"
trap members_finish EXIT
RC_SVCNAME=member-1 member_start 1
grow "$(member_log 1)" 11
wait_for 60 is_within "$(member_log 1)" 10240
grow refused.log 11
RC_SVCNAME=other "$KATENA" server --no-such-option 2>>refused.log || true
test ! -e refused.log.1
RC_SVCNAME=refused "$KATENA" server --no-such-option 2>>refused.log || true
is_within refused.log 10240
grep -q no-such-option refused.log
