# Jobs and CronJobs through a partition under Safe: no work is done again after the heal. Each container appends a
# line to a file of the host when it starts, and runs until a file named after its node exists.
#
# Tier: full
# Areas: partitions, controllers
. "$ROOT/e2e/lib/netns.sh"
NET_OPTIONS=(--disable ingress --node-monitor-grace-period 2s)
trap net_finish EXIT
net_begin 3
mkdir -m 777 "$TEST_DIR/log"
net_cluster_start

template() { # NAME MORE_OF_THE_SPEC
    echo "{metadata: {labels: {app: $1}}, spec: {restartPolicy: Never, terminationGracePeriodSeconds: 1, $2
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}],
      volumes: [{name: log, hostPath: {path: $TEST_DIR/log}}],
      containers: [{name: c, image: katena.local/busybox:1, volumeMounts: [{name: log, mountPath: /log}],
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}],
        command: [sh, -c, 'echo \$NODE >>/log/$1; until [ $1 != long -a -e /log/\$NODE -o -e /log/all ]; do sleep 0.2; done']}]}}"
}
job() { # NAME
    nk 1 create -f - <<<"{apiVersion: batch/v1, kind: Job, metadata: {name: $1}, spec: {backoffLimit: 0, template: $(template "$1" "")}}"
}
# Due as soon as it is resumed, and it keeps no Job that has succeeded.
cronjob() { # NAME MORE_OF_THE_SPEC
    nk 1 create -f - <<<"{apiVersion: batch/v1, kind: CronJob, metadata: {name: $1}, spec: {schedule: '0 0 1 1 *', suspend: true,
      concurrencyPolicy: Forbid, successfulJobsHistoryLimit: 0, jobTemplate: {spec: {template: $(template "$1" "$2")}}}}"
    nk 1 patch cronjob "$1" --subresource=status --type=merge -p '{"status":{"lastScheduleTime":"2020-06-01T00:00:00Z"}}'
}
# The sides on which its containers have started, in order.
starts() { sed 's/node[12]/majority/; s/node3/minority/' "$TEST_DIR/log/$1" | xargs; }
counts() { nk 1 get job "$1" -o json | jq -r '.status | "\(.succeeded // 0) succeeded, \(.failed // 0) failed"'; }

cronjob anywhere ""
cronjob pinned "nodeSelector: {kubernetes.io/hostname: node3},"
nk 1 cordon node1 node2
job short
job long
for name in short long; do wait_equal 60 minority starts "$name"; done
nk 1 uncordon node1 node2
nk 1 wait --for=condition=Ready pod --all --timeout=60s

echo "the majority replaces the pods, and each CronJob fires on one side"
net_cut "1 2" 3
touch "$TEST_DIR/log/node3"
for name in short long; do wait_equal 60 "minority majority" starts "$name"; done
for i in 1 3; do
    for name in anywhere pinned; do nk "$i" patch cronjob "$name" -p '{"spec":{"suspend":false}}'; done
done
wait_equal 60 majority starts anywhere
wait_equal 60 minority starts pinned
wait_contains 30 "only the majority" nk 3 describe cronjob anywhere
wait_contains 30 "only nodes that are unreachable" nk 1 describe cronjob pinned
nk 3 wait --for=condition=Complete job/short --timeout=60s
wait_equal 60 "" nk 3 get jobs -l app=pinned -o name

echo "the minority's success counts, and the pod that still runs there stays"
net_heal
nk 1 wait --for=condition=Complete job/short --timeout=90s
for name in short long; do
    wait_equal 60 "" nk 1 get pods -l "app=$name" --field-selector spec.nodeName!=node3 -o name
done
touch "$TEST_DIR/log/all"
nk 1 wait --for=condition=Complete job/long --timeout=60s
wait_equal 60 "" nk 1 get jobs -l 'app in (anywhere, pinned)' -o name
for name in short long; do
    check_equal "$(counts "$name")" "1 succeeded, 0 failed"
    check_equal "$(starts "$name")" "minority majority"
done
check_equal "$(starts anywhere), $(starts pinned)" "majority, minority"
