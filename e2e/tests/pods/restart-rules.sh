# A restart rule restarts all containers of a pod once, in their order, also if the node restarts meanwhile. A running init
# container is resized.
#
# Tier: full
# Areas: pods
# Variants: agent
wait_for 60 node_started
k create -f - <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  volumes: [{name: work, emptyDir: {}}]
  initContainers:
  - &container
    name: init
    image: katena.local/busybox:1
    command: [sh, -c, 'echo init >>/work/log; while [ -e /work/hold ]; do sleep 0.1; done']
    volumeMounts: [{name: work, mountPath: /work}]
    resources: {requests: {memory: 8Mi}, limits: {memory: 32Mi}}
  containers:
  - &app
    <<: *container
    name: one
    command: [sh, -c, 'trap "exit 42" TERM; echo app >>/work/log; sleep 1000 & wait']
    restartPolicy: Never
    restartPolicyRules: [{action: RestartAllContainers, exitCodes: {operator: NotIn, values: [0]}}]
  - {<<: *app, name: two}
  - {<<: *app, name: three, restartPolicyRules: []}
YAML
log() { k exec p -c "$1" -- cat /work/log | xargs; }
shown() { k get pod p -o 'jsonpath={.status.phase} {.status.podIP} {..restartCount}'; }
wait_equal 120 "init app app app" log one
address=$(k get pod p -o 'jsonpath={.status.podIP}')

k exec p -c one -- touch /work/hold
k exec p -c one -- kill 1 || true
wait_equal 120 "init app app app init" log init
node_end TERM
node_start
k patch pod p --subresource resize -p 'spec: {initContainers: [{name: init, resources: {limits: {memory: 48Mi}}}]}'
wait_equal 120 $((48 << 20)) k exec p -c init -- sh -c 'cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes'
k exec p -c init -- rm /work/hold || true
wait_equal 120 "init app app app init app app app" log three
wait_equal 60 "Running $address 1 1 1 1" shown
k delete pod p
