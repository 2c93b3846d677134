# From the portable archive of 0.10.1, which has Debian's containerd and runc, to this one, back, and forward again.
#
# Tier: release
# Areas: pods, install
# Tools: portable, portable-0.10.1
# shellcheck disable=SC2016 # commands of that host's shell
. "$ROOT/e2e/lib/portable.sh"
. "$ROOT/hack/lib/release.sh"
mkdir given
tar -C given --strip-components=1 --one-top-level=old -xf "$(release_portable "$RELEASE_LOCAL_READS")"
tar -C given --strip-components=1 --one-top-level=new -xf "$(portable_for_tests portable)"
portable_workload >given/workload.yaml
portable_host_start
address=$(k get pod host -o 'jsonpath={.status.podIP}')
starts=1
# switch_to ARCHIVE CONTAINERD
switch_to() {
    on_host "/given/$1/install.sh; kill -USR2 \$(cat /pid)"
    wait_equal 120 $((++starts)) on_host 'grep -c "server: ready" /log'
    wait_contains 60 "containerd://$2" on_host 'kubectl get nodes -o wide'
    portable_serves "$address"
}
start() {
    on_host "kubectl run $1 --image katena.local/nginx:1 --command -- sh -c 'trap exit TERM; sleep 4321 & wait'
        kubectl wait --for condition=Ready pod/$1 --timeout 120s"
}
await_restarts() { wait_equal 120 "$2 true" on_host "kubectl get pod $1 -o 'jsonpath={..restartCount} {..ready}'"; }

on_host '/given/old/install.sh; setsid katena server >/log 2>&1 & echo $! >/pid'
wait_for 120 on_host 'grep "server: ready" /log'
on_host kubectl create -f /given/workload.yaml
start early
portable_serves "$address"
web=$(on_host pidof nginx)
shims=$(on_host pidof containerd-shim-runc-v2)

echo "the upgrade restarts no pod, and their containers can be resized and restarted"
switch_to new "${CONTAINERD_VERSION#v}"
check_equal "$(on_host pidof nginx)" "$web"
on_host "kubectl patch pod web --subresource resize -p '{\"spec\": {\"containers\": [{\"name\": \"c\", \"resources\": {\"limits\": {\"memory\": \"80Mi\"}}}]}}'"
wait_equal 60 $((80 << 20)) on_host "kubectl exec web -- sh -c 'cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes'"
on_host 'kubectl exec early -- kill 1 || true'
await_restarts early 1
check_equal "$(on_host pidof containerd-shim-runc-v2)" "$shims"
start late

echo "0.10.1 starts on the data, and restarts only containers that it has not started itself"
switch_to old 1.
await_restarts late 1
wait_for 120 on_host kubectl exec early -- true
check_equal "$(on_host pidof nginx)" "$web"
check_equal "$(on_host 'ps | grep -c "[s]leep 4321$"')" 2
on_host kubectl delete pod late early --timeout 120s
start last

echo "the second upgrade"
switch_to new "${CONTAINERD_VERSION#v}"
check_equal "$(on_host pidof nginx)" "$web"
await_restarts last 0
start again
on_host kubectl delete pods --all --timeout 120s
wait_equal 120 "" on_host "export CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1
    ctr -n k8s.io sandboxes list | sed 1d; ctr -n k8s.io containers list -q"
on_host 'kill $(cat /pid); while [ -e /proc/$(cat /pid) ]; do sleep 0.1; done; katena-uninstall.sh'
check_no_output on_host 'pidof nginx containerd containerd-shim-runc-v2 || true'
