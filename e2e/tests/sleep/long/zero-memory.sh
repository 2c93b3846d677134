# Scale to zero in mode Memory: no process runs during the sleep, and the same one answers afterwards.
#
# Tier: long
# Areas: sleep
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
. "$ROOT/e2e/lib/zero.sh"
require_criu
trap net_finish EXIT
mkdir bin
ln -s "$CRIU_CACHE/criu" bin/
PATH=$PWD/bin:$PATH
net_begin 1
who_install "$(net_dir 1)"
net_node_start 1
k() { nk 1 "$@"; }
url=10.99.0.1:30080
servers() { cat /proc/[0-9]*/comm 2>/dev/null | grep -cx who-server || true; }
hibernates() {
    wait_equal 180 Asleep pods_of web '.status.containerStatuses[0].state.waiting.reason'
    check_equal "$(servers)" 0
}
new_life() {
    local before=$born
    born=$(fetch $url)
    [ "$born" != "$before" ] || fail "it has not started anew"
}
wait_for 60 k get serviceaccount default
service web web '.spec.type = "NodePort" | .spec.ports[0].nodePort = 30080' | k create -f -
workload web '.metadata.annotations["katena.io/idle-mode"] = "Memory" |
    .spec.template.spec.containers[0].lifecycle.postStart.exec.command = ["sh", "-c", "echo started >>/tmp/starts"] |
    .spec.template.spec.containers[0].startupProbe = {exec: {command: ["mkdir", "/tmp/only-once"]}, timeoutSeconds: 60}' | k create -f -
k rollout status deploy/web --timeout 180s
born=$(fetch $url)

echo "memory and files survive, without a restart, a hook or the startup probe"
hibernates
check_equal "$("$KATENA" diagnose --data-dir "$(net_dir 1)" service/web -o json | jq -c .findings)" "[]"
check_equal "$(hundred $url)" 100
hibernates
exec 3<>/dev/tcp/10.99.0.1/30080
check_equal "$(ask_on 3)" "$born"
check_equal "$(k exec deploy/web -- cat /tmp/starts)" started
check_equal "$(pods_of web '.status.containerStatuses[0].restartCount')" 0
check_no_output find node1/pods -ignore_readdir_race -name 'pages-*'
exec 3>&-

echo "katena is killed during the checkpoint, the sleep and the restore"
appears() { timeout 120 bash -c "until compgen -G '$1' >/dev/null; do sleep 0.01; done"; }
appears 'node1/pods/*/sleep/*/memory'
kill_source 1
hibernates
kill_source 1
check_equal "$(fetch $url)" "$born"
hibernates
fetch $url >answer &
waiting=$!
appears 'node1/containerd/orders/*'
kill_source 1
wait "$waiting"
born=$(<answer) # containerd may have cancelled the start

echo "a damaged checkpoint gives a fresh start"
hibernates
truncate -s 0 node1/pods/*/sleep/*/memory/pstree.img
new_life
wait_contains 60 FailedRestore k get events

echo "so does a CRIU that fails"
exec 3<>/dev/tcp/10.99.0.1/30080
ln -sf /bin/false bin/criu
exec 3>&-
hibernates
new_life
wait_contains 60 FailedCheckpoint k get events

echo "a container's own restart policy does not apply to a sleep"
k patch deploy web -p '{"spec": {"template": {"spec": {"containers": [{"name": "c", "restartPolicy": "Never"}]}}}}'
k rollout status deploy/web --timeout 180s
wait_equal 120 Never pods_of web '.spec.containers[0].restartPolicy'
hibernates
new_life

echo "a sleeping pod does not block a drain, and is replaced for the next connection"
k create pdb web --selector app=web --min-available 1
hibernates
k drain node1 --timeout 120s
k uncordon node1
check_no_output pods_of web
new_life
