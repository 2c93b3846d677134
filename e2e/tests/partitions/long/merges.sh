# Two nodes with containers, and both reach the witness: the report names what ran on both sides.
#
# Tier: long
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
NET_OPTIONS=(--disable ingress --node-monitor-grace-period 5s)
trap net_finish EXIT
net_begin 2
net_cluster_start
report() { "$KATENA" chain merges --data-dir "$(net_dir "$1")" -o json | jq -c "$2"; }
# How many pods with that label node $1 knows to run on itself.
running() { nk "$1" get pods -l "app=$2" --field-selector "spec.nodeName=node$1,status.phase=Running" -o name | wc -l; }
has_cron_job() { nk "$1" get jobs -l app=cron -o name | grep -q "${2:-.}"; }
template() {
    jq -n --arg app "$1" --arg restart "$2" '{metadata: {labels: {app: $app}}, spec: {restartPolicy: $restart,
        terminationGracePeriodSeconds: 1, containers: [{name: "c", image: "katena.local/busybox:1", command: ["sleep", "3600"]}],
        tolerations: [{key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute", tolerationSeconds: 3}]}}'
}

nk 1 cordon node1
nk 1 create -f - <<YAML
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: $(template web Always)}}
YAML
nk 1 create -f - <<YAML
{apiVersion: batch/v1, kind: Job, metadata: {name: job}, spec: {template: $(template job Never)}}
YAML
for app in web job; do wait_equal 120 1 running 2 "$app"; done
nk 1 uncordon node1
nk 1 create -f - <<YAML
{apiVersion: batch/v1, kind: CronJob, metadata: {name: cron},
 spec: {schedule: "* * * * *", suspend: true, jobTemplate: {metadata: {labels: {app: cron}}, spec: {template: $(template cron Never)}}}}
YAML
wait_for 60 net_agree
check_equal "$(report 1 .items)" "[]"

net_cut 1 2
for app in web job; do wait_equal 180 1 running 1 "$app"; done
for i in 1 2; do nk "$i" patch cronjob cron -p '{"spec": {"suspend": false}}'; done
wait_for 180 has_cron_job 2
wait_for 180 has_cron_job 1 "$(nk 2 get jobs -l app=cron -o name | tail -1)"
net_heal

wait_equal 120 '[true,true]' report 1 '[.items[].sides[].byWitness]'
text=$("$KATENA" chain merges --data-dir "$(net_dir 1)")
echo "$text"
check_contains "$text" "both behaved as under the policy Available"
check_equal "$(report 1 '[.items[].ranTwice[].what] | sort')" '["CronJob","Job","Replicas"]'
net_end 2 KILL
net_node_start 2
wait_equal 60 "$text" "$KATENA" chain merges --kubeconfig "$(net_config 2)"
