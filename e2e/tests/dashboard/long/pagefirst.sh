# Prints how soon the page has its first screen from a node with a quarter of a core. PAGE_PODS: how many
# pods are added before each visit.
#
# Tier: long
# Areas: dashboard
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/cpu_limit.sh"
cpu_limit_begin 1000 4000 # a short period, or the whole visit would fit into one share
trap 'members_finish; rmdir "$CPU_LIMITED"' EXIT

member_start 1
for count in ${PAGE_PODS:-100}; do
    echo "with $count more pods"
    pods_make "$count"
    member_pid 1 >"$CPU_LIMITED/cgroup.procs"
    KUBECONFIG=$(member_dir 1)/kubeconfig NS=default browse first
    member_pid 1 >"$CPU_LIMITED/../cgroup.procs"
done
[ -z "${KEEP_LOGS:-}" ] || cp "$E2E_DIR/pagefirst.out" "$KEEP_LOGS"
