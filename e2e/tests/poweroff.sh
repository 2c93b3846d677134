# The host goes down: pods end by their grace and in order, nothing of theirs stays mounted, and they are back after the
# next start. An end of katena alone ends none.
. "$ROOT/e2e/netns.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 1
mkdir -p "$(net_dir 1)/images" notes
cp "$ROOT"/build/images/busybox*.tar "$(net_dir 1)/images/"
# In place of systemd's, since this host is not to go down.
mkdir bin
printf '#!/bin/sh\ncat %q\n' "$PWD/state" >bin/systemctl
chmod +x bin/systemctl
export PATH=$PWD/bin:$PATH INVOCATION_ID=test
echo running >state
net_node_start 1
wait_for 60 nk 1 wait --for=condition=Ready node node1
# pod NAME SPEC CONTAINER
pod() {
    cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  $2
  volumes: [{name: notes, hostPath: {path: $PWD/notes}}]
  containers:
  - name: c
    image: katena.local/busybox:1
    volumeMounts: [{name: notes, mountPath: /notes}]
    command: [sh, -c, 'trap "echo $1 >>/notes/ends; exit 0" TERM; echo >>/notes/starts; sleep 600 & wait']
    ${3:-}
YAML
}
{
    pod shop "restartPolicy: Always" "lifecycle: {preStop: {exec: {command: [sh, -c, 'sleep 1; echo hook >>/notes/ends']}}}"
    pod driver "priorityClassName: system-node-critical"
    pod job "restartPolicy: OnFailure"
} | nk 1 -n kube-system create -f -
wait_equal 120 3 grep -c '' notes/starts

net_end 1 TERM
[ ! -e notes/ends ] || fail "pods have ended with katena: $(cat notes/ends)"
check_contains "$(cat /proc/mounts)" "$(net_dir 1)/pods/"
net_node_start 1

echo stopping >state
kill -TERM "$(net_pid 1)"
wait_for 100 eval '! net_alive 1'
check_equal "$(grep -v job notes/ends | xargs)" "hook shop driver"
check_lacks "$(cat /proc/mounts)" "$(net_dir 1)/pods/"
check_equal "$(grep -c '' notes/starts)" 3

net_node_start 1
wait_equal 120 5 grep -c '' notes/starts
# It has not done its work, whatever it answered the signal with.
check_equal "$(nk 1 -n kube-system get pod job -o 'jsonpath={.status.phase} {.status.reason}')" "Failed Terminated"

echo running >state
kill -PWR "$(net_pid 1)"
wait_for 100 eval '! net_alive 1'
check_equal "$(grep -c driver notes/ends)" 2
