# A ReadWriteMany claim is exported to the nodes of its pods, and to nobody else. This kernel may lack NFS, so the client
# is libnfs; vm/shared has the kernel's.
#
# Tier: full
# Areas: volumes
# Tools: nfs
# Variants: agent
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=()
net_begin 3
net_cluster_start
# pod NAME NODE [VOLUME]
pod() {
    nk 1 create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {terminationGracePeriodSeconds: 0,
        nodeSelector: {kubernetes.io/hostname: node$2}, volumes: [{name: v, ${3:-persistentVolumeClaim: {claimName: files\}}}],
        containers: [{name: c, image: 'katena.local/busybox:1', command: [sh, -c, 'sleep 3000; :', $1-$$], volumeMounts: [{name: v, mountPath: /v}]}]}}"
}
export_has() { nk 1 get pv -o json | jq -er ".items[].metadata.annotations[\"katena.io/share\"] | fromjson | $1"; }
url() { echo "nfs://10.99.0.$(export_has '.node[4:]')//$1?version=4&nfsport=$(export_has .port)"; }
read_from() { in_net "$1" timeout 10 nfs-cat "$(url "$2")"; }
servers() { pgrep -fc "ganesha.nfsd -f $TEST_DIR/" || true; }

nk 1 create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files},
    spec: {storageClassName: kept, accessModes: [ReadWriteMany], resources: {requests: {storage: 32Mi}}}}'
pod near 2
nk 1 wait --for=condition=Ready pod/near --timeout=120s
nk 1 exec near -- sh -c 'echo one >/v/a'
check_equal "$(servers)" 0
check_fails "No space left" nk 1 exec near -- fallocate -l 40M /v/large
nk 1 exec near -- rm /v/large

echo "a pod on another node"
pod far 3
pod stranger 3 "emptyDir: {}"
pod neighbour 2 "emptyDir: {}"
wait_equal 60 one read_from 3 a
echo two >b
wait_for 60 in_net 3 nfs-cp b "$(url b)"
check_equal "$(nk 1 exec near -- sh -c 'cat /v/b; echo three >/v/a')" two
check_equal "$(read_from 3 a)" three

echo "nobody else gets a connection"
port=$(export_has .port)
# connects NODE PORT [PID]: from that node, or from the network of a process.
connects() {
    in_net "$1" nsenter ${3:+"--net=/proc/$3/ns/net"} python3 -c "import socket; socket.create_connection(('10.99.0.2', $port), 3, ('', $2))"
}
connects 3 700
check_fails refused connects 3 2000
check_fails refused connects 1 700
nk 1 wait --for=condition=Ready pod/stranger pod/neighbour --timeout=120s
pid_of() { pgrep -f "^sh -c .* $1-$$\$"; }
check_fails refused connects 2 701 "$(pid_of neighbour)"
check_fails refused connects 3 2001 "$(pid_of stranger)"
check_fails "timed out" connects 3 701 "$(pid_of stranger)"
in_net 2 nft flush ruleset
wait_for 30 in_net 2 nft list table inet katena-share
check_fails refused connects 1 702

echo "it outlives katena, and is started again when it dies"
net_end 2 TERM
check_equal "$(read_from 3 a)" three
net_node_start 2
kill -KILL "$(cat "$(net_dir 2)"/shares/*/pid)"
wait_equal 90 three read_from 3 a

echo "a drain moves the volume, and deletes the pod whose mount is stale"
nk 1 wait --for=condition=Kept pvc/files --timeout=120s
nk 1 drain node2 --force --delete-emptydir-data
nk 1 wait --for=delete pod/far --timeout=120s
wait_equal 30 0 servers
pod first 1
pod third 3
holder=$(nk 1 get pv -o 'jsonpath={..nodeAffinity..values[0]}')
wait_equal 90 two read_from "$((4 - ${holder#node}))" b
nk 1 delete pod first third
wait_equal 30 0 servers
wait_equal 30 "" eval "in_net ${holder#node} nft list tables | grep share || true"
