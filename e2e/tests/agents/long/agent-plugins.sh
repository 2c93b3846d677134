# On an agent: a CSI driver with an inline volume, a static pod, and a StatefulSet under Strict that outlasts a partition.
#
# Tier: long
# Areas: agents, pods, volumes
# Tools: grpc
. "$ROOT/e2e/lib/agents.sh"
trap 'kill ${driver:-} || true; net_finish' EXIT
net_begin 2
net_give_busybox 2
net_node_start 1 --partition-policy Strict
net_agent_start 2
nk 1 label node node2 test.io/rack=a katena.io/allow-static-pods=true
wait_for 60 [ -d "$(net_dir 2)/kubelet/plugins_registry" ]
/usr/bin/python3 -Bu "$ROOT/e2e/fakes/csi_driver.py" "$(net_dir 2)/kubelet" >calls &
driver=$!
wait_equal 60 id-7 nk 1 get csinode node2 -o 'jsonpath={..nodeID}'
nk 1 create secret generic key --from-literal key=sesame
nk 1 create -f - <<'YAML'
---
{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: test.io}, spec: {podInfoOnMount: true, volumeLifecycleModes: [Ephemeral]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
      volumes: [{name: inline, csi: {driver: test.io, nodePublishSecretRef: {name: key}}}]
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "9999"], volumeMounts: [{name: inline, mountPath: /inline}]}]
YAML
wait_contains 60 sesame nk 1 exec db-0 -- cat /inline/told
net_who_pod static 2 | sed /nodeName/d >"$(net_dir 2)/pod-manifests/pod.yaml"
wait_equal 60 "static serves" nk 1 logs static-node2

containers() { nk 1 get pod db-0 -o 'jsonpath={..containerID}'; }
first=$(containers)
net_cut
wait_contains 120 NoExecute nk 1 get node node2 -o 'jsonpath={.spec.taints}'
net_heal
wait_for 120 nk 1 wait --for=condition=Ready node/node2 pod/db-0 --timeout 5s
nk 1 exec db-0 -- true
check_equal "$(containers)" "$first"

echo "after a reboot, a stateful pod waits for the majority, which may have replaced it"
nk 1 create -f - <<YAML
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: till}
spec:
  replicas: 2
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: out, hostPath: {path: $TEST_DIR}}]
      containers:
      - name: c
        image: katena.local/busybox:1
        volumeMounts: [{name: out, mountPath: /out}]
        command: [sh, -c, 'hostname >>/out/starts; exec sleep 9999']
YAML
starts() { sort starts | xargs; }
wait_equal 120 "till-0 till-1" starts
net_agent_power_off 2 TERM
nk 1 cordon node2
nk 1 delete pod till-1 --force
net_cut
: >node2.log
net_agent_spawn 2
for i in 0 1; do wait_contains 120 "till-$i starts once the majority confirms it" cat node2.log; done
check_equal "$(starts)" "till-0 till-1"
net_heal
wait_for 120 nk 1 exec till-0 -- true
wait_equal 60 "till-0 till-0 till-1" starts
