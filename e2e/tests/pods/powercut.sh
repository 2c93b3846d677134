# The power goes: no process, mount, interface or rule is left, only what is on the disk. After the next start all pods
# that are to run do so again, with their data.
#
# Tier: ci
# Areas: pods
[ -n "${E2E_PRIVATE:-}" ] || { echo "only in namespaces of its own"; exit 0; }

# Whatever is not the test's own: the node, its containerd, the shims and the containers.
host_processes() {
    local process program own
    own=$(readlink /proc/self/ns/mnt)
    processes_of "$(node_pid)"
    for process in /proc/[0-9]*; do
        program=$(readlink "$process/exe" || true)
        case $program in
        *containerd* | *runc*) ;;
        *) [ "$(readlink "$process/ns/mnt" || echo "$own")" != "$own" ] || continue ;;
        esac
        echo "${process#/proc/}"
    done
}

cut_power() {
    kill_at_once host_processes
    wait_for 10 eval '! node_running'
    awk -v dir="$DATA_DIR/" 'index($5, dir) == 1 {print $5}' /proc/self/mountinfo | tac | while read -r mount; do
        umount -l "$mount" 2>/dev/null || true
    done
    ip -o link | grep -oE 'veth[0-9a-f]+|kat[a-z0-9-]+' | sort -u | while read -r link; do
        ip link del "$link" 2>/dev/null || true
    done
    nft flush ruleset
}

k create configmap conf --from-literal=word=hello
cat >pods.yaml <<'Y'
apiVersion: v1
kind: Pod
metadata: {name: server}
spec:
  initContainers:
    - {name: first, image: "katena.local/busybox:1", command: [touch, /memory/prepared], volumeMounts: [{name: memory, mountPath: /memory}]}
  containers:
    - name: c
      image: katena.local/busybox:1
      command: [sh, -c, "cat /conf/word; echo; trap exit TERM; while :; do sleep 1; done"]
      volumeMounts:
        [{name: conf, mountPath: /conf}, {name: data, mountPath: /data}, {name: memory, mountPath: /memory}, {name: files, mountPath: /files}]
  volumes:
    - {name: conf, configMap: {name: conf}}
    - {name: data, emptyDir: {}}
    - {name: memory, emptyDir: {medium: Memory}}
    - {name: files, image: {reference: "katena.local/nginx:1"}}
---
apiVersion: v1
kind: Pod
metadata: {name: once}
spec:
  restartPolicy: Never
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "1000"]}]
Y
k apply -f pods.yaml
k wait --for=condition=Ready pod/server pod/once --timeout=60s
k exec server -c c -- touch /data/kept
cut_power
node_start
restarts() { k get pod server -o 'jsonpath={.status.containerStatuses[0].restartCount} {.status.phase}'; }
wait_equal 60 "1 Running" restarts
wait_equal 20 hello k logs server -c c
k exec server -c c -- ls /data/kept /memory/prepared /files/usr/sbin/nginx
check_contains "$(k exec server -c c -- cat /var/run/secrets/kubernetes.io/serviceaccount/namespace)" "$NS"
wait_contains 30 "Pod sandbox changed, it will be killed and re-created." k events --for pod/server
wait_equal 20 Failed k get pod once -o 'jsonpath={.status.phase}'

echo "what a power cut has ended did not crash, so it does not pause"
cut_power
node_start
wait_equal 60 "2 Running" restarts
wait_equal 20 hello k logs server -c c
check_no_output k get events --field-selector reason=BackOff -o name
check_equal "$(k get pod server -o 'jsonpath={.status.podIPs[*].ip}')" "$(k exec server -c c -- hostname -i)"

echo "the runtime keeps the last two runs, with their sandboxes"
socket=$(sed -n 's/^ *address = "\(.*\.sock\)"$/\1/p' "$DATA_DIR/containerd/config.toml" | head -1)
kept() { ctr --address "$socket" --namespace k8s.io containers ls -q "labels.\"io.kubernetes.pod.uid\"==$uid" | wc -l; }
uid=$(k get pod server -o 'jsonpath={.metadata.uid}')
wait_equal 60 6 kept
check_equal "$(k logs server -c c --previous)" hello
k delete pod server once --grace-period=1
