# A node that is removed stops its pods and its ingress and keeps the data of its volumes, whether it learns of that
# while it runs or at its next start. The only copy of a volume is not dropped without a flag.
#
# Tier: long
# Areas: consensus, pods
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 4
for i in 1 2 3; do
    mkdir -p "$(net_dir "$i")/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
    net_node_start "$i"
done
wait_equal 120 3 net_acting 1
for i in 2 3; do
    nk 1 create -f - <<EOF
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data$i}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: on$i}
spec:
  nodeSelector: {kubernetes.io/hostname: node$i}
  volumes: [{name: data, persistentVolumeClaim: {claimName: data$i}}]
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, "echo start >>/data/log; trap 'echo stop >>/data/log; exit' TERM; sleep 987$i & wait"]
    volumeMounts: [{name: data, mountPath: /data}]
EOF
done
nk 1 create ingress web '--rule=/*=web:80'
nk 1 wait --for=condition=Ready pod/on2 pod/on3 --timeout=120s
ended() { ! net_alive "$1"; }
runs() { pgrep -fx "sleep 987$1"; }
serves() { curl -s -m 5 -o /dev/null "http://10.99.0.$1/"; }
volume_log() { xargs <"$(echo "$(net_dir "$1")"/storage/pvc-*/log)"; }
remove() { "$KATENA" node remove --data-dir "$(net_dir 1)" "$@"; }
stopped() {
    wait_for 120 ended "$1"
    if runs "$1" || serves "$1"; then fail "node $1 still runs its pod or its ingress"; fi
    check_contains "$(cat "node$1.log")" "Its pods and its ingress are stopped"
}
for i in 2 3; do
    wait_for 60 serves "$i"
    wait_for 60 runs "$i"
done

echo "while katena is not running there"
net_end 3 TERM
check_fails "default/data3" remove node3
remove --allow-data-loss node3
runs 3
net_spawn 3
stopped 3
check_equal "$(volume_log 3 | grep -o start)" start

echo "it starts no pod when it reaches nobody afterwards"
net_cut "1 2"
net_node_start 3
check_contains "$(cat node3.log)" "runs no pods until a peer accepts it"
net_heal
stopped 3
check_equal "$(volume_log 3 | grep -o start)" start

echo "while it runs"
remove --allow-data-loss node2
stopped 2
check_equal "$(volume_log 2)" "start stop"

echo "with a runtime that is not its own"
net_node_prepare 4
net_spawn 4 # a cluster of its own, whose containerd outlives it
wait_for 120 grep -q 'ready; export' node4.log
net_end 4 TERM
guest() {
    in_net 4 "$KATENA" server --data-dir "$TEST_DIR/guest" --node-name guest --bind-address 10.99.0.4 --disable network \
        --container-runtime-endpoint "unix://$(net_dir 4)/containerd/containerd.sock" "$@" >>guest.log 2>&1
}
guest --join https://10.99.0.1:6443 --token "$("$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)" &
wait_equal 120 2 net_acting 1
nk 1 run on4 --image=katena.local/busybox:1 --overrides='{"spec": {"nodeName": "guest", "hostNetwork": true}}' --command -- sleep 9874
wait_for 120 runs 4
kill "$(in_net 4 ss -Hltnp 'sport = :6444' | grep -oP 'pid=\K[0-9]+' | sort -u)"
wait $!
remove --force guest
runs 4
if guest; then fail "the removed node has started"; fi
if runs 4; then fail "its pod still runs"; fi
