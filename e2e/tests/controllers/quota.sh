# LimitRanges complete and bound what pods ask for; what two nodes make at the same moment shares a quota.
#
# Tier: full
# Areas: controllers
trap members_finish EXIT
member_start 1
member_join 2 1

# ---- a LimitRange ----
mk 1 create namespace small
mk 1 apply -n small -f - <<'YAML'
apiVersion: v1
kind: LimitRange
metadata: {name: sizes}
spec:
  limits:
  - {type: Container, default: {cpu: 200m}, defaultRequest: {cpu: 100m}, max: {cpu: "1"}}
YAML
check_contains "$(mk 2 describe limits sizes -n small)" "Container   cpu       -    1    100m             200m"
mk 2 run web -n small --image=i
check_equal "$(mk 1 get pod web -n small -o 'jsonpath={.spec.containers[0].resources.requests.cpu}')" 100m
big='{"spec": {"containers": [{"name": "big", "image": "i", "resources": {"limits": {"cpu": "2"}}}]}}'
check_contains "$(mk 1 run big -n small --image=i --overrides="$big" 2>&1)" \
    'maximum cpu usage per Container is 1, but limit is 2'

# ---- a quota, of which two nodes want more than there is ----
mk 1 create quota few -n small --hard=pods=3,secrets=5,requests.cpu=1
used() { mk 2 get quota few -n small -o "jsonpath={.status.used['$1']}"; }
wait_equal 30 1 used pods
makers=() member=1
for i in $(seq 16); do
    mk "$member" create secret generic "s$i" -n small >"$TEST_DIR/s$i" 2>&1 &
    makers+=($!)
    member=$((3 - member))
done
made=0
for maker in "${makers[@]}"; do
    if wait "$maker"; then made=$((made + 1)); fi
done
check_equal "$made" 5
check_equal "$(cat s* | grep -c 'exceeded quota: few, requested: secrets=1, used: secrets=5, limited: secrets=5')" 11
check_equal "$(used secrets)" 5
check_contains "$(mk 1 get quota -n small)" "pods: 1/3, requests.cpu: 100m/1, secrets: 5/5"
check_contains "$(mk 2 describe quota few -n small)" "requests.cpu  100m  1"
check_contains "$(mk 1 describe namespace small)" "secrets       5     5"

# ---- what goes gives back, and controllers make what they may ----
mk 2 delete secret --all -n small
wait_equal 30 0 used secrets
mk 1 create deployment many -n small --image=i --replicas=4
refusal() { mk 2 get events -n small --field-selector=reason=FailedCreate -o 'jsonpath={.items[0].message}'; }
wait_for 30 eval 'refusal | grep -q "exceeded quota: few, requested: pods=1, used: pods=3, limited: pods=3"'
check_equal "$(mk 1 get pods -n small -o name | wc -l)" 3
