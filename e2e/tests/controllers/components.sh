# A network has one leader, and a Work outlives its worker as in figure 5.1 of the paper on component networks: the first
# does one part, stores a checkpoint and is killed; the second begins with the next part.
#
# Tier: full
# Areas: controllers
k create -f - <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: plc}
spec:
  selector: {matchLabels: {app: plc}}
  template:
    metadata: {labels: {app: plc}}
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: {runAsUser: 1000}
      volumes: [{name: katena, emptyDir: {}}]
      containers:
      - name: plc
        image: katena.local/busybox:1
        ports: [{containerPort: 8080}]
        volumeMounts: [{name: katena, mountPath: /var/run/katena}]
        command:
        - sh
        - -c
        - |
          until cd /var/run/katena/work/deploy 2>/dev/null; do sleep 0.3; done
          if [ -e SERVICE_UP ]; then
            echo "$(cat data): $(cat SERVICE_UP), front end by $HOSTNAME" >.new && mv .new finished
          else
            echo "back end by $HOSTNAME" >.new && mv .new SERVICE_UP
          fi
          exec sleep 1000
---
apiVersion: katena.io/v1alpha1
kind: ComponentNetwork
metadata: {name: plc}
spec: {selector: {matchLabels: {app: plc}}, minMembers: 2, scale: plc, leaderService: plc}
YAML
field() { k get "$1" -o "jsonpath=$2"; }
told() { k exec "$1" -- cat /var/run/katena/leader; }
k wait cn/plc --for=condition=Ready --timeout=120s
read -r first second <<<"$(field cn/plc '{.status.members[*].pod}')"
wait_equal 60 "true 1" told "$first"
wait_equal 60 "false 1" told "$second"

k create -f - <<<'{"apiVersion": "katena.io/v1alpha1", "kind": "Work", "metadata": {"name": "deploy"},
    "spec": {"network": "plc", "data": "ray tracing"}}'
wait_equal 60 "$first" field work/deploy '{.status.checkpoints[*].by}'
k delete pod "$first" --wait=false
wait_equal 60 "ray tracing: back end by $first, front end by $second" field work/deploy '{.status.result}'
events() { k get events --field-selector involvedObject.kind=Work -o 'jsonpath={.items[*].reason}' | xargs -n1 | sort | xargs; }
wait_equal 60 "Assigned Checkpointed Finished Reassigned" events
wait_equal 60 "true 2" told "$second"
wait_equal 60 "$second" k get endpointslices -o 'jsonpath={.items[*].endpoints[*].targetRef.name}'
wait_equal 60 "" find "$DATA_DIR/blobs" -name 'work-*'

# The checkpoints of a namespace have a limit on each node, and their holes take no room.
node_configure 'checkpoint-limit: 8Mi'
work() { k create -f - <<<"{apiVersion: katena.io/v1alpha1, kind: Work, metadata: {name: $1}, spec: {network: plc}}"; }
# save WORK COMMAND: what the command writes to .new becomes the checkpoint `state`.
save() {
    wait_equal 60 Running field "work/$1" '{.status.phase}'
    k exec "$(field "work/$1" '{.status.component}')" -- sh -ec "cd /var/run/katena/work/$1; $2; mv .new state"
}
work sparse
work full
save sparse 'dd if=/dev/zero of=.new bs=1M seek=6 count=0'
wait_equal 60 $((6 << 20)) field work/sparse '{.status.checkpoints[*].size}'
check_equal "$(find "$DATA_DIR"/blobs/work-* -type f -printf '%s %b\n')" "$((6 << 20)) 0"
for size in 5000000 6000000; do
    save full "head -c $size /dev/urandom >.new"
    wait_equal 60 $size field work/full '{.status.checkpoints[*].size}'
done
save sparse 'head -c 5000000 /dev/urandom >.new'
wait_contains 60 "would exceed the checkpoint-limit" field work/sparse '{.status.message}'
k delete work full
wait_equal 60 5000000 field work/sparse '{.status.checkpoints[*].size}'
k delete work sparse
node_configure

k patch cn plc --type=merge -p '{"spec": {"scale": "other"}}'
k wait cn/plc --for=condition=Degraded --timeout=60s
k delete cn plc
wait_equal 60 "false 2" told "$second"
wait_equal 60 "" k get pods -l katena.io/leader -o name
wait_equal 60 "" k get services -o name
