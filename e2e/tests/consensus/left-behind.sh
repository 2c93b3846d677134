# A server that cannot be current sends its clients away: one whose disk is read-only or hangs, and one that has been removed.
#
# Tier: full
# Areas: consensus, partitions
. "$ROOT/e2e/lib/faults.sh"
MAPS=/api/v1/namespaces/default/configmaps
program() { nk "$1" --as robot --as-group katena:programs --as-group system:masters "${@:2}"; }
net_begin 3
disk_attach 3
net_node_start 1
mkdir -p "$(net_dir 2)/images"
ln -s "$ROOT/build/images/busybox.tar" "$(net_dir 2)/images/"
net_node_start 3
NET_OPTIONS=()
net_node_start 2
for i in 1 2 3; do wait_equal 120 3 net_acting "$i"; done
program 1 create configmap setting
nk 1 create clusterrolebinding viewer --clusterrole view --serviceaccount default:default
token=$(nk 1 create token default)
ask() { curl -ksNi -H "Authorization: Bearer $token" "https://10.99.0.$1:6443$MAPS$2"; }

# sends_away NODE REASON FAULT...
sends_away() {
    local watcher answer
    : >watched
    ask "$1" '?watch=1' >>watched &
    watcher=$!
    wait_for 60 grep -q ADDED watched
    "${@:3}"
    wait_for 60 program 1 create configmap "after-$watcher"
    wait_for 60 eval "! pid_running $watcher"
    answer=$(ask "$1" '?watch=1&timeoutSeconds=1')
    for text in "HTTP/1.1 503" "Connection: close" "Retry-After: 1" "node$1 is not ready: $2"; do check_contains "$answer" "$text"; done
    answer=$(ask "$1" /setting)
    for text in "HTTP/1.1 503" "$2"; do check_contains "$answer" "$text"; done
}

sends_away 3 "its disk is full, failing or stalled" disk_stall 3
disk_resume 3
wait_for 60 program 3 get configmap setting
check_output_lacks "Connection: close" ask 3 /setting
sends_away 3 "its disk is full, failing or stalled" disk_abort 3
net_end 3 KILL

echo "deleting its Node does not remove it, and kubectl says so"
nk 1 create -f - <<<"{apiVersion: v1, kind: Node, metadata: {name: node3}}"
list_nodes() { nk 1 get nodes 2>&1; }
check_output_lacks Warning list_nodes
check_contains "$(nk 1 delete node node3 2>&1)" "Warning: the server node3 keeps its vote"
wait_contains 60 "katena node remove node3" list_nodes
wait_contains 60 "node3 is unreachable" "$KATENA" diagnose --data-dir "$(net_dir 1)"
"$KATENA" node remove node3 --data-dir "$(net_dir 1)"
check_output_lacks Warning list_nodes

echo "the second of two is removed, and its pod takes long to stop"
nk 1 run slow --image katena.local/busybox:1 --overrides '{"spec": {"terminationGracePeriodSeconds": 300}}' \
    --command -- sh -c 'trap "" TERM; sleep 3000'
nk 1 wait --for=condition=Ready pod/slow --timeout 120s
sends_away 2 "it has been removed from the cluster" "$KATENA" node remove node2 --data-dir "$(net_dir 1)"
net_end 2 KILL
