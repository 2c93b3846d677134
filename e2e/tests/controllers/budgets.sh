# Evictions that two nodes get at the same moment share what a disruption budget allows.
#
# Tier: full
# Areas: controllers
trap members_finish EXIT
member_start 1 --node-monitor-grace-period 10m
member_join 2 1 --node-monitor-grace-period 10m

# A node that nobody plays: its pods are what the test says.
mk 1 apply -f - <<'YAML'
apiVersion: v1
kind: Node
metadata: {name: edge}
YAML
mk 1 patch node edge --subresource=status -p '{"status": {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}}'
pods=$(seq -f 'p%g' 12)
for pod in $pods; do
    cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $pod, labels: {app: web}}
spec:
  nodeName: edge
  containers: [{name: c, image: i}]
YAML
done | mk 1 apply -f -
for pod in $pods; do
    mk 1 patch pod "$pod" --subresource=status \
        -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}' >/dev/null
done
mk 1 create pdb web --selector=app=web --min-available=9
wait_equal 30 3 mk 2 get pdb web -o 'jsonpath={.status.disruptionsAllowed}'

evict() {
    echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'"$2"'"}}' |
        mk "$1" create --raw "/api/v1/namespaces/default/pods/$2/eviction" -f - >"$TEST_DIR/$2" 2>&1
}
member=1 evictions=()
for pod in $pods; do
    evict "$member" "$pod" &
    evictions+=($!)
    member=$((3 - member))
done
evicted=0
for eviction in "${evictions[@]}"; do
    if wait "$eviction"; then evicted=$((evicted + 1)); fi
done
check_equal "$evicted" 3
check_equal "$(cat p* | grep -c "violate the pod's disruption budget")" 9
check_equal "$(mk 2 get pods -o 'jsonpath={range .items[*]}{.metadata.deletionTimestamp}{"\n"}{end}' | grep -c Z)" 3
