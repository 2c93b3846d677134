# Pods: init containers, environment, volumes, restart with back-off, logs, exec, describe, events.
#
# Tier: ci
# Areas: pods
# Variants: agent
printf 'a\0b' >nul.txt
k create configmap conf --from-literal=key=from-config --from-file=nul.txt
k create secret generic cred --from-literal=pass=hidden
cat >pod.yaml <<'Y'
apiVersion: v1
kind: Pod
metadata: {name: full, labels: {role: test}}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  initContainers:
    - {name: init, image: "katena.local/busybox:1", command: [sh, -c, "echo prepared > /work/file"], volumeMounts: [{name: work, mountPath: /work}]}
  containers:
    - name: main
      image: katena.local/busybox:1
      command: [sh, -c, 'echo start; cat /work/file; echo $PLAIN $CONF $PASS $NAME; cat /conf/key; echo; cat /cred/pass; echo; sleep 300']
      env:
        - {name: PLAIN, value: plain}
        - {name: CONF, valueFrom: {configMapKeyRef: {name: conf, key: key}}}
        - {name: PASS, valueFrom: {secretKeyRef: {name: cred, key: pass}}}
        - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      volumeMounts:
        - {name: work, mountPath: /work}
        - {name: conf, mountPath: /conf}
        - {name: cred, mountPath: /cred}
  volumes:
    - {name: work, emptyDir: {}}
    - {name: conf, configMap: {name: conf}}
    - {name: cred, secret: {secretName: cred}}
Y
k apply -f pod.yaml
k wait --for=condition=Ready pod/full --timeout=60s
wait_equal 10 "start
prepared
plain from-config hidden full
from-config
hidden" k logs full -c main
check_equal "$(k logs full -c main --tail=1)" hidden
check_equal "$(k exec full -- sh -c 'echo $NAME')" full
check_equal "$(k exec full -- md5sum /conf/nul.txt | cut -d ' ' -f 1)" "$(md5sum nul.txt | cut -d ' ' -f 1)"
check_equal "$(echo through stdin | k exec -i full -- cat)" "through stdin"
status=0; k exec full -- sh -c 'exit 7' || status=$?
check_equal "$status" 7
check_contains "$(k exec full -- cat /var/run/secrets/kubernetes.io/serviceaccount/namespace)" "$NS"
wait_contains 30 "Successfully assigned $NS/full" k describe pod full
wait_contains 30 "Container started" k describe pod full
check_contains "$(k get pod full -o wide)" "Running"
wait_contains 30 "Scheduled" k events

k run crash --image=katena.local/busybox:1 --command -- sh -c 'echo once; exit 3'
wait_for 60 sh -c "$KUBECTL -n $NS get pod crash | grep -q CrashLoopBackOff"
check_equal "$(k logs crash --previous)" once
check_equal "$(k get pod crash -o 'jsonpath={.status.containerStatuses[0].lastState.terminated.exitCode}')" 3
# With another image the pauses begin anew.
before=$(k get pod crash -o 'jsonpath={.metadata.resourceVersion}')
k set image pod/crash crash=katena.local/nginx:1
# The shortest pause is shown only while it lasts, so all that came after the change is read.
"$KUBECTL" get --raw "/api/v1/namespaces/$NS/pods?watch=1&fieldSelector=metadata.name=crash&resourceVersion=$before" >changes &
watcher=$!
pauses_anew() { jq -r '.object.status.containerStatuses[0] | "\(.image) \(.state.waiting.message)"' changes | grep 'nginx.* back-off 10s'; }
wait_for 60 pauses_anew
kill $watcher
check_equal "$(k get pod crash -o 'jsonpath={.status.conditions[*].observedGeneration}')" '2 2 2 2 2'

# A variable from a file that an init container has written.
k create -f - <<'Y'
apiVersion: v1
kind: Pod
metadata: {name: told}
spec:
  restartPolicy: Never
  volumes: [{name: v, emptyDir: {}}]
  initContainers:
  - {name: i, image: "katena.local/busybox:1", command: [sh, -c, 'echo "WORD=''a b''" >/v/env'], volumeMounts: [{name: v, mountPath: /v}]}
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'echo "$SAID, ${OTHER-unset}"']
    env:
    - {name: SAID, valueFrom: {fileKeyRef: {volumeName: v, path: env, key: WORD}}}
    - {name: OTHER, valueFrom: {fileKeyRef: {volumeName: v, path: none, key: WORD, optional: true}}}
Y
wait_equal 60 'a b, unset' k logs told -c c

warnings=$(k create --dry-run=server -f - 2>&1 <<<'{apiVersion: v1, kind: Pod, metadata: {name: alpha},
  spec: {workloadRef: {name: w, podGroup: g}, containers: [{name: c, image: i, lifecycle: {stopSignal: SIGUSR1}}]}}')
check_contains "$warnings" "spec.containers[0].lifecycle.stopSignal: has no effect"
check_contains "$warnings" "spec.workloadRef: has no effect"

k run greedy --image=katena.local/busybox:1 --overrides='{"spec":{"containers":[{"name":"greedy","image":"katena.local/busybox:1","resources":{"requests":{"cpu":"1000"}}}]}}'
wait_for 10 sh -c "$KUBECTL -n $NS describe pod greedy | grep -q '1 Insufficient cpu'"
check_contains "$(k get pod greedy)" "Pending"

k delete pod greedy --force --grace-period=0
k delete pod crash told full --grace-period=1
check_fails "not found" k get pod full
