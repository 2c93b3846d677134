# A benchmark, which no suite runs. It compares a mirrored volume with DRBD set up by hand, and the pods' WireGuard with
# a device set up by hand, in alternating rounds on the same two machines. It also measures a volume's memory, and
# what it writes to the disk.
# The machines are emulated and their disks do not wait, so the ratios are those of processor time.
#
# Tier: manual
# Areas: volumes
# Tools: vm-storage
# shellcheck disable=SC2016 # commands of the machines' shell
. "$ROOT/e2e/lib/drbd.sh"
ROUNDS=5 ROUND_S=10 VOLUMES=6 COMMITS=1000
NET_OPTIONS+=(--flannel-backend wireguard-native)
MACHINE_OPTIONS=(-drive "file=spare,format=raw,if=none,id=spare,cache=unsafe" -device "virtio-blk-pci,drive=spare")
drbd_begin "$ROOT/build/images/apps/postgres.tar"
database_begin
settle
rows_stop

# compare WHAT COMMAND: the command prints a rate, given "katena" or "hand".
compare() {
    local _
    for _ in $(seq $ROUNDS); do echo "$($2 katena) $($2 hand)"; done | tee rates
    awk '{ print $1 / $2 }' rates | sort -n | awk -v what="$1" '{ r[NR] = $1 }
        END { printf "%s: %.2f of the hand-made one (%.2f to %.2f)\n", what, r[(NR + 1) / 2], r[1], r[NR] }'
}

# pod NAME NODE COMMAND [VOLUMES MOUNTS HOST_NETWORK]
pod() {
    nk 1 create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {nodeSelector: {kubernetes.io/hostname: node$2},
        hostNetwork: ${6:-false}, securityContext: {runAsUser: 65534}, volumes: [${4:-}],
        containers: [{name: c, image: 'katena.local/postgres:1', command: [sh, -c, '$3'], volumeMounts: [${5:-}]}]}}"
    nk 1 wait --for=condition=Ready "pod/$1" --timeout="${PATIENCE}s"
}

# The network namespace "hand" stands for a pod.
wireguard_by_hand() {
    local i peer
    for i in 2 3; do on $i vm 'wg genkey | tee /key | wg pubkey' >"key$i"; done
    for i in 2 3; do
        peer=$((5 - i))
        on $i vm "ip link add hand type wireguard
            wg set hand listen-port 51900 private-key /key peer $(<key$peer) endpoint 10.99.0.$peer:51900 allowed-ips 10.77.$peer.0/24
            ip link set hand up; ip route add 10.77.$peer.0/24 dev hand
            ip netns add hand; ip link add inner up mtu 1420 type veth peer name eth0 mtu 1420 netns hand
            ip addr add 10.77.$i.1/24 dev inner
            ip -n hand addr add 10.77.$i.2/24 dev eth0; ip -n hand link set eth0 up; ip -n hand route add default via 10.77.$i.1"
    done
}

# On a whole disk, with DRBD's defaults.
drbd_by_hand() {
    local i
    for i in 2 3; do
        on $i vm "echo 'global { usage-count no; } resource hand { device /dev/drbd0; disk /dev/vdb; meta-disk internal;
                on node2 { address 10.77.2.1:7789; } on node3 { address 10.77.3.1:7789; } }' >/etc/hand.conf
            for step in create-md up; do __DRBD_NODE__=node$i drbdadm -c /etc/hand.conf \$step hand; done"
    done
    on "$active" vm "drbdsetup wait-connect 0; drbdsetup new-current-uuid 0 --clear-bitmap; drbdsetup primary 0
        mkfs.ext4 -q -Elazy_itable_init=0 /dev/drbd0; mkdir /hand; mount -o noatime /dev/drbd0 /hand; chmod 777 /hand"
}

declare -A port=([katena]=5432 [hand]=5433)
pgbench_at() { "$(dirname "$PSQL")/pgbench" -h "10.99.0.$active" -p "${port[$1]}" -U nobody "${@:2}" postgres; }
transactions() { pgbench_at "$1" -n -c 4 -T $ROUND_S | awk '$1 == "tps" { print $3 }'; }
wireguard_by_hand
drbd_by_hand
pod hand "$active" "initdb -k -N --wal-segsize=4 /data/pg && echo host all all all trust >>/data/pg/pg_hba.conf &&
    exec postgres -D /data/pg -k /tmp -h 0.0.0.0 -p 5433 -c min_wal_size=16MB -c max_wal_size=48MB" "{name: d, hostPath: {path: /hand}}" "{name: d, mountPath: /data}" true
for kind in katena hand; do wait_for "$PATIENCE" pgbench_at $kind -iq -s 4; done
compare pgbench transactions
nk 1 delete pod hand

# written COMMAND...: the KiB that it has caused on the disk of the primary's volumes.
written() {
    local before
    sectors() { on "$active" vm 'sync; cat /sys/block/vda/stat' | awk '{ print $7 }'; }
    before=$(sectors)
    "$@" >/dev/null
    echo $((($(sectors) - before) / 2))
}
# wear NAME PARAMETERS: of pgbench on a local volume.
wear() {
    nk 1 create -f - <<<"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $1}, provisioner: rancher.io/local-path,
        volumeBindingMode: WaitForFirstConsumer, parameters: {$2}}"
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
        spec: {storageClassName: $1, accessModes: [ReadWriteOnce], resources: {requests: {storage: 300Mi}}}}"
    pod "$1" "$active" "initdb -k -N --wal-segsize=4 /data/pg && echo host all all all trust >>/data/pg/pg_hba.conf &&
        exec postgres -D /data/pg -k /tmp -h 0.0.0.0 -p 5433 -c min_wal_size=16MB -c max_wal_size=48MB" \
        "{name: d, persistentVolumeClaim: {claimName: $1}}" "{name: d, mountPath: /data}" true
    wait_for "$PATIENCE" pgbench_at hand -iq -s 4
    echo "$1: $(commits hand) KiB for $COMMITS transactions"
    nk 1 delete "pod/$1" "pvc/$1"
}
checkpoint() { PGPORT=${port[$1]} sql_at "$active" checkpoint; }
commit_and_checkpoint() { pgbench_at "$1" -n -t $COMMITS && checkpoint "$1"; }
commits() { checkpoint "$1" && written commit_and_checkpoint "$1"; }
echo "mirrored: $(commits katena) KiB for $COMMITS transactions"
wear directory ''
wear image 'copyOnWrite: "true"'

for i in 2 3; do
    pod "pod$i" $i "exec sleep 9000"
    on $i vm 'ip netns attach katena "$(grep -lzx "900[0]" /proc/[0-9]*/cmdline | cut -d / -f 3)"'
done
declare -A address=([katena]=$(nk 1 get pod pod3 -o 'jsonpath={.status.podIP}') [hand]=10.77.3.2)
on 2 vm_wait "ip route get ${address[katena]} | grep katenaw"
on 3 vm 'for kind in katena hand; do ip netns exec $kind iperf3 --server --daemon; done'
throughput() { on 2 vm "ip netns exec $1 iperf3 --json -t $ROUND_S -c ${address[$1]}" | jq .end.sum_received.bits_per_second; }
compare "pods over WireGuard" throughput

# In KiB, of both machines, without the page cache.
used() {
    local i
    for i in "$active" "$passive"; do
        on "$i" vm 'sync; echo 3 >/proc/sys/vm/drop_caches; cat /proc/meminfo' |
            awk '{ m[$1] = $2 } END { print m["MemTotal:"] - m["MemFree:"] - m["Buffers:"] - m["Cached:"] }'
    done | xargs
}
nk 1 delete pod "pod$active" --now
volumes='' mounts=''
for i in $(seq $VOLUMES); do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: v$i},
        spec: {storageClassName: mirrored, accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}"
    volumes+="{name: v$i, persistentVolumeClaim: {claimName: v$i}}," mounts+="{name: v$i, mountPath: /v$i},"
done
pod plain "$active" "exec sleep 9001"
before=$(used)
nk 1 delete pod plain --now
pod many "$active" "exec sleep 9001" "$volumes" "$mounts"
nk 1 wait --for=condition=Mirrored pvc --all --timeout="${PATIENCE}s"
echo "$before $(used)" | awk -v n=$VOLUMES '{ printf "a volume: %.1f MiB on the primary, %.1f on the secondary\n", ($3 - $1) / n / 1024, ($4 - $2) / n / 1024 }'
