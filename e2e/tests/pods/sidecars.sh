# When a pod ends, the hooks of its sidecars begin at once. The sidecars stop after the application, in reverse order.
#
# Tier: full
# Areas: pods
# Variants: agent
wait_for 60 node_started
mkdir work
cat >pod.yaml <<YAML
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  terminationGracePeriodSeconds: 600
  volumes: [{name: work, hostPath: {path: $PWD/work}}]
  initContainers:
  - &container
    name: first
    image: katena.local/busybox:1
    restartPolicy: Always
    command: [sh, -c, 'trap "echo \$0 >>/work/log" TERM; touch /work/\$0; while [ -e /work/\$0 ]; do sleep 0.1; done']
    args: [first]
    volumeMounts: [{name: work, mountPath: /work}]
    lifecycle: {preStop: {exec: {command: [sh, -c, 'echo hook >>/work/hooks']}}}
  - {<<: *container, name: second, args: [second]}
  containers:
  - {<<: *container, name: app, args: [app]}
YAML
k create -f pod.yaml
wait_for 120 ls work/{first,second,app}
k delete pod p --wait=false
wait_equal 60 "hook hook hook" xargs -a work/hooks
signalled=()
for name in app second first; do
    signalled+=("$name")
    wait_equal 60 "${signalled[*]}" xargs -a work/log
    rm "work/$name"
done
k wait --for delete --timeout 120s pod/p
check_equal "$(xargs -a work/hooks)" "hook hook hook"

echo "when the grace period ends, sidecars that still wait for their turn are signalled and killed"
rm work/log
k create -f pod.yaml
wait_for 120 ls work/{first,second,app}
k delete pod p --grace-period 3 --timeout 120s
check_equal "$(sort -u work/log | xargs)" "app first second"
