# The page with 10,000 pods, which no scheduler looks at.
#
# Tier: long
# Areas: dashboard
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
trap members_finish EXIT
member_start 1
pods_make 9999
mk 1 run the-last --image=i
KUBECONFIG=$(member_dir 1)/kubeconfig NS=default browse crowd
