# Prints how soon the page has its first screen from a node with a quarter of a core. PAGE_PODS: how many
# pods are added before each visit.
. "$ROOT/e2e/page.sh"
if [ -d /sys/fs/cgroup/cpu ]; then board=/sys/fs/cgroup/cpu; else board=/sys/fs/cgroup; fi
board=$(mktemp -d "$board/e2e-board.XXXXXX")
trap 'members_finish; rmdir "$board"' EXIT
# A short period, or the whole visit would fit into one share.
if [ -e "$board/cpu.max" ]; then
    echo "1000 4000" >"$board/cpu.max"
else
    echo 4000 >"$board/cpu.cfs_period_us"
    echo 1000 >"$board/cpu.cfs_quota_us"
fi

member_start 1
for count in ${PAGE_PODS:-100}; do
    echo "with $count more pods"
    pods_make "$count"
    member_pid 1 >"$board/cgroup.procs"
    KUBECONFIG=$(member_dir 1)/kubeconfig NS=default browse first
    member_pid 1 >"$board/../cgroup.procs"
done
[ -z "${KEEP_LOGS:-}" ] || cp "$E2E_DIR/pagefirst.out" "$KEEP_LOGS"
