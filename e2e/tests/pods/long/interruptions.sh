# A restart of katena fails no pod that is starting, and a stall of containerd fails no probe.
#
# Tier: long
# Areas: pods
# Variants: agent
job() {
    cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  restartPolicy: Never
  initContainers:
  - {name: first, image: katena.local/busybox:1, command: ["true"]}
  - {name: second, image: katena.local/busybox:1, command: ["true"]}
  containers:
  - {name: c, image: katena.local/busybox:1, command: ["true"]}
YAML
}
phases() { k get pods -o 'jsonpath={range .items[*]}{.status.phase}{"\n"}{end}' | sort -u | xargs; }
have_ended() { [[ $(phases) =~ ^(Failed|Succeeded| )+$ ]]; }

for round in 1 2 3; do
    for number in {1..8}; do job "p$round-$number"; done | k create -f -
    wait_for 60 compgen -G "$DATA_DIR/pods-logs/${NS}_p$round-*/first/0.log"
    node_end TERM
    node_start
    wait_for 180 have_ended
    check_equal "$(phases)" Succeeded
done

k create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: probed}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sleep, inf]
    livenessProbe: {exec: {command: [touch, /t/probed]}, periodSeconds: 1, timeoutSeconds: 8, failureThreshold: 1}
    volumeMounts: [{name: t, mountPath: /t}]
  volumes: [{name: t, hostPath: {path: $TEST_DIR}}]
YAML
await_probes() {
    for _ in 1 2 3; do
        rm -f probed
        wait_for 120 test -e probed
    done
}
await_probes
containerd=$(<"$DATA_DIR/containerd/containerd.pid")
kill -STOP "$containerd"
sleep 20 # the stall, which is well beyond the probe's timeout
kill -CONT "$containerd"
await_probes
check_equal "$(k get pod probed -o 'jsonpath={..restartCount}')" 0
