# A locked Deployment rolls out and reports its status, and the dashboard shows its lock.
#
# Tier: long
# Areas: security
# Tools: chromium
. "$ROOT/e2e/lib/locks.sh"
. "$ROOT/e2e/lib/page.sh"
web() { k create deployment web --image=katena.local/nginx:1 --replicas="$1" --port="$2" --dry-run=client -o yaml; }
"$KATENA" upgrade finish || true # another test may have done it
web 1 80 | k apply -f -
"$KATENA" lock deploy/web -n "$NS" --key ana --key bob --key eva --threshold 2
k rollout status deployment/web --timeout=120s
check_fails "locked by" k scale deployment/web --replicas=3
check_fails "locked by" k rollout restart deployment/web
check_fails "locked by" k patch deployment/web --subresource=status -p 'metadata: {annotations: {a: b}}'

change=$(web 2 81 | pending "$KATENA" apply -n "$NS" --key ana -f -)
k delete pods -l app=web
"$KATENA" approve "$change" --key bob --yes
k rollout status deployment/web --timeout=120s
wait_equal 60 "81 81" k get pods -l app=web -o 'jsonpath={.items[*].spec.containers[0].ports[0].containerPort}'
check_equal "$(k get deployment web -o 'jsonpath={.status.readyReplicas} {.metadata.annotations.deployment\.kubernetes\.io/revision}')" "2 2"
browse locks
"$KATENA" unlock deploy/web -n "$NS" --key ana --key eva --delete
