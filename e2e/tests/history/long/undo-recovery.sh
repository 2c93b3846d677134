# katena undo: which pods it leaves alone, what it says when it cannot restore the application, permissions, and the dashboard.
#
# Tier: long
# Areas: history
# Tools: chromium
# shellcheck disable=SC2016 # the containers expand these
. "$ROOT/e2e/lib/mistakes.sh"
. "$ROOT/e2e/lib/page.sh"
set_mode() { k patch configmap "$1" -p "data: {MODE: $2}"; }
restart() { k rollout restart deployment/web && k rollout status deployment/web --timeout 120s; }
uids() { pods .metadata.uid; }
k create configmap web --from-literal MODE=good
k create configmap bare --from-literal MODE=good
server Deployment web 'echo $MODE' '.spec.replicas = 2 | C.envFrom = [{configMapRef: {name: "web"}}]'

echo "pods that have not read the mistake stay"
before=$(uids)
set_mode web wrong
check_contains "$(undo)" "The affected workloads are ready"
check_equal "$(uids)" "$before"

echo "neither a plan nor an early recover deletes a pod"
set_mode web wrong
mistake=$(last_change)
restart
before=$(uids)
undo --dry-run -o json "$mistake" >plan.json
check_equal "$(jq -c '[.pods[].action]' plan.json)" '["replace","replace"]'
check_contains "$(jq .request plan.json | k create --raw /katena/v1/undo/recover -f -)" "the change is still in effect"
check_fails "of a plan" k create --raw /katena/v1/undo/recover -f - <<<'{}'

echo "nor does a user who may not, and who learns only the names that they may read"
user_config viewer view
user_config writer none
k create role settings --verb '*' --resource configmaps,horizontalpodautoscalers
k create rolebinding settings --role settings --serviceaccount "default:$NS-writer" --serviceaccount "default:$NS-viewer"
check_output_lacks web- undo --kubeconfig writer.conf --dry-run "$mistake"
check_fails "Workload: pods that you may not read keep the change" undo --kubeconfig writer.conf "$mistake"
check_fails "you may not delete it" undo --kubeconfig viewer.conf "$mistake"
check_equal "$(uids)" "$before"

echo "a replacement that fails stops the others, and the repeated command continues"
as_other() { k --as other --as-group system:masters "$@"; }
as_other create quota none --hard pods=0
check_fails "Deployment $NS/web: pods to replace: 1; 1 of 2 pods are ready" undo --timeout 5s "$mistake"
check_equal "$(service_page web)" wrong
as_other delete quota none
check_contains "$(undo)" "Finish the undo"
check_equal "$(service_page web)" good
check_contains "$(undo "$mistake")" "nothing to undo"

echo "an autoscaler's work is reverted only with the permission for it"
k autoscale deployment/web --max 1
mistake=$(last_change)
wait_equal 90 1 field deployment/web '{.spec.replicas}'
check_fails "you may not change it back" undo --kubeconfig viewer.conf "$mistake"
check_equal "$(field deployment/web '{.spec.replicas}')" 1
undo "$mistake"
check_equal "$(field deployment/web '{.status.readyReplicas}')" 2

echo "the undo of an undo replaces the pods again"
set_mode web second
restart
undo -n "$NS" configmap/web
undo
check_equal "$(service_page web)" second

echo "an emptyDir is deleted only after the plan has said so"
k create configmap cache --from-literal MODE=good
server StatefulSet cache 'echo $MODE' 'C.envFrom = [{configMapRef: {name: "cache"}}] | P.volumes = [{name: "v", emptyDir: {}}]'
set_mode cache wrong
mistake=$(last_change)
undo --dry-run -o json "$mistake" >plan.json
k exec cache-0 -- kill 1 || true # it may end with its container
wait_equal 60 wrong service_page cache
before=$(field pod/cache-0 '{.metadata.uid}')
jq .request plan.json | k create --raw /katena/v1/undo/apply -f - >applied.json
check_contains "$(jq .request applied.json | k create --raw /katena/v1/undo/recover -f -)" "the plan did not warn"
check_equal "$(field pod/cache-0 '{.metadata.uid}{.metadata.deletionTimestamp}')" "$before"
check_contains "$(undo "$mistake")" "emptyDir and ephemeral volumes is lost"
check_equal "$(service_page cache)" good

echo "the dashboard replaces pods, and names one that has no controller"
set_mode web typo-web
restart
set_mode bare typo-bare
k run bare --image katena.local/busybox:1 --override-type strategic --overrides '{"spec": {"terminationGracePeriodSeconds": 1,
    "containers": [{"name": "bare", "envFrom": [{"configMapRef": {"name": "bare"}}]}]}}' -- sleep 1000
k wait --for condition=Ready pod/bare --timeout 120s
browse recovery
check_equal "$(service_page web)" second

echo "a pod without a controller comes back after a taint has evicted it"
k taint node "$(field pod/bare '{.spec.nodeName}')" wrong=yes:NoExecute
k wait --for delete pod/bare --timeout 120s
undo
check_equal "$(k exec bare -- sh -c 'echo $MODE') $(service_page web)" "good second"

echo "the Job that blocks a CronJob is deleted"
create batch/v1 CronJob '{schedule: "* * * * *", concurrencyPolicy: Forbid, jobTemplate: {spec: {template: {spec: {restartPolicy: Never,
    containers: [{name: c, image: "katena.local/busybox:1", imagePullPolicy: Never, command: ["true"]}]}}}}}'
k set image cronjob/wrong c=katena.local/busybox:typo
wait_contains 150 ErrImageNeverPull k get pods
undo
check_output_lacks typo k get jobs -o wide
