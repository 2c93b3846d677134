# The property test of mistakes.sh, for each kind of workload or for those in KINDS.
#
# Tier: long
# Areas: history
# Variants: agent
. "$ROOT/e2e/lib/mistakes.sh"
for kind in ${KINDS:-Deployment StatefulSet DaemonSet}; do
    try_each "$kind"
    try file none
    k delete "$WEB" configmap/settings configmap/extra secret/login serviceaccount/web --cascade=foreground
done
