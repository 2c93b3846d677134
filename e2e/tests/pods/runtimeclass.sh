# A RuntimeClass gives its pods overhead, selector and tolerations, and its handler runs them.
#
# Tier: full
# Areas: pods
# Variants: agent
mkdir -p "$DATA_DIR/runtimes"
printf '#!/bin/sh\necho "$*" >>%s/calls\nexec runc "$@"\n' "$TEST_DIR" >"$DATA_DIR/runtimes/noting"
chmod +x "$DATA_DIR/runtimes/noting"
node_configure
pod() { # NAME CLASS [MORE]
    cat <<Y
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  runtimeClassName: $2
  restartPolicy: Never
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'echo \$WORD'], envFrom: [{secretRef: {name: word}}]}]
  ${3:-}
Y
}
k create -f - <<Y
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: noting}
handler: noting
overhead: {podFixed: {memory: 1Mi}}
scheduling: {nodeSelector: {kubernetes.io/os: linux}, tolerations: [{key: special, operator: Exists}]}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: absent}, handler: absent}
---
{apiVersion: v1, kind: Secret, metadata: {name: word}, stringData: {WORD: plain}}
$(pod noted noting)
$(pod waits absent)
Y
check_fails 'conflict: runtimeClass.scheduling.nodeSelector[kubernetes.io/os] = linux' \
    k create -f <(pod other noting 'nodeSelector: {kubernetes.io/os: plan9}')
check_fails "Pod's Overhead doesn't match" k create -f <(pod other noting 'overhead: {memory: 2Mi}')
check_equal "$(k get pod noted -o 'jsonpath={.spec.overhead.memory} {.spec.nodeSelector.*} {.spec.tolerations[0].key}')" '1Mi linux special'
wait_equal 60 plain k logs noted
check_contains "$(cat calls)" ' create '
told() { k events --for pod/waits | grep 'no runtime for "absent"'; }
wait_for 60 told
k delete pod/noted pod/waits runtimeclass/noting runtimeclass/absent
