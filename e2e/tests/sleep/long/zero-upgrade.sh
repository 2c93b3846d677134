# Scale to zero in a cluster that 0.7.0 has created, and with a node of that release.
#
# Tier: release
# Areas: sleep, install
# Tools: katena-0.7.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/zero.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
NET_OPTIONS=()
older=$(release_build "$RELEASE_SEVENTH")
NET_PROGRAMS=([1]=$older [2]=$older)
net_begin 2
who_install "$(net_dir 1)" "$(net_dir 2)"
net_node_start 1
k() { nk 1 "$@"; }
threads() { thread_names "$(net_pid 1)" | grep -cxE 'idler|activator' || true; }
wait_for 60 k get serviceaccount default
service web web '.spec.type = "NodePort" | .spec.ports[0].nodePort = 30080' | k create -f -
workload web '.metadata.annotations["katena.io/idle-after"] = "never"' | k create -f -
k rollout status deploy/web --timeout 180s

upgrade() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$KATENA
    net_node_start "$1"
    wait_equal 120 2 grep -c "server: ready" "node$1.log"
}
upgrade 1
k label deploy web still=writable
check_equal "$(threads)" 0
wait_for 60 k annotate --overwrite deploy web katena.io/idle-after=2s
falls_asleep deploy/web
check_equal "$(threads)" 2

echo "a node that could not wake it joins"
net_node_start 2
wait_equal 120 Refused sleep_reason deploy/web
wait_for 120 fetch -m 5 10.99.0.2:30080
check_fails "node2 runs a release before 0.8.0" k annotate --overwrite deploy web katena.io/idle-after=3s
upgrade 2
falls_asleep deploy/web
fetch 10.99.0.2:30080

echo "a node without the service proxy wakes it, and keeps it awake"
falls_asleep deploy/web
net_end 2 TERM
net_node_start 2 --disable service-proxy
wait_equal 120 NodeCannotHold sleep_reason deploy/web
