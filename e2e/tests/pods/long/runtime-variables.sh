# Variables that are not UTF-8, and errors of the wrapper that decrypts variables.
#
# Tier: long
# Areas: pods
# Tools: runtime
. "$ROOT/e2e/lib/runtime.sh"
runtime_lay_out "$TEST_DIR/bundled" "$KATENA"
KATENA=$TEST_DIR/bundled/bin/katena
runtime_restart_node
printf 'caf\351' >"$TEST_DIR/word"
k create secret generic word --from-file "$TEST_DIR/word"
k create configmap binary --from-file "BINARY=$TEST_DIR/word"

echo "other bytes become U+FFFD, and binaryData gives no variables"
k create -f - <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: latin}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: files, emptyDir: {}}]
  initContainers:
  - name: write
    image: katena.local/busybox:1
    command: [sh, -c, 'printf "K=\047caf\351\047" >/files/env']
    volumeMounts: [{name: files, mountPath: /files}]
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'echo $0 $KEY $word $FILE ${BINARY-none}; exec sleep 86400', $(KEY)]
    envFrom: [{secretRef: {name: word}}, {configMapRef: {name: binary}}]
    env:
    - {name: KEY, valueFrom: {secretKeyRef: {name: word, key: word}}}
    - {name: FILE, valueFrom: {fileKeyRef: {volumeName: files, path: env, key: K}}}
YAML
word=$'caf\357\277\275'
wait_equal 90 "$word $word $word $word none" k logs latin -c c

echo "an error of the wrapper is in the pod's Events"
mv "$DATA_DIR/pki/seal.key" "$TEST_DIR"
trap 'cp -pn "$TEST_DIR/seal.key" "$DATA_DIR/pki"' EXIT
runtime_pod keyless | k create -f -
wait_contains 90 "katena oci-runtime: cannot read the key" k get events --field-selector involvedObject.name=keyless
cp -p "$TEST_DIR/seal.key" "$DATA_DIR/pki"
runtime_await_pods
