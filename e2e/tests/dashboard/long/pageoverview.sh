# From a bad change on the overview to its undo. With SCREENSHOTS=DIR, this makes docs/operations/dashboard.png.
#
# Tier: long
# Areas: dashboard, history
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/netns.sh"
NET_OPTIONS=(--disable ingress)
trap net_finish EXIT
net_begin 3
net_cluster_start
KUBECONFIG=$(net_dir 1)/kubeconfig NS=shop
k create namespace shop
for app in web checkout catalog; do
    # shellcheck disable=SC2016
    k create deployment $app --image=katena.local/busybox:1 --replicas=2 -- \
        sh -c '[ -z "$DATABASE" ] || { echo "cannot reach $DATABASE"; exit 1; }; trap exit TERM; sleep 3600 & wait'
done
k rollout status deployment --timeout=120s
k set env deployment/checkout DATABASE=postgres-old
browse overview
k rollout status deployment/checkout --timeout=120s
check_no_output k get deployment checkout -o 'jsonpath={..env}'
