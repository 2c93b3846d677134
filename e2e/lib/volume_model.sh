# A seeded test of volumes: the same writes go to the claim data-db-0 and to the directory "model", and operations and faults come
# between them. After each, the two have to be equal. Node 1 answers; it reboots only while nothing is asked. Sourced, not run.
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
NET_OPTIONS=()
MODEL_PATIENCE=180
RANDOM=${SEED:=$RANDOM}
echo "seed $SEED"

# draw VARIABLE CHOICE...: not in a subshell, which would get another sequence of numbers.
draw() {
    local choices=("${@:2}")
    printf -v "$1" %s "${choices[RANDOM % ${#choices[@]}]}"
}

# model_begin COUNT
model_begin() {
    backups_configure
    net_begin "$1"
    net_cluster_start
    model_classes
}

model_classes() {
    model_class kept-often katena.io/kept "every: 2s"
    model_class kept-images katena.io/kept 'every: 2s, copyOnWrite: "true"'
    model_class limited rancher.io/local-path "sizeLimit: Always"
}

model_class() {
    nk 1 create -f - <<<"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $1}, provisioner: $2,
        volumeBindingMode: WaitForFirstConsumer, parameters: {$3}}"
}

# ---- patterns of writes. Each sets $script, for the shell of busybox ----

write_database() {
    local _
    script="[ -e table ] || seq 600000 >table"
    for _ in $(seq 12); do
        script+="; seq $RANDOM 40000 | dd of=table bs=8192 count=1 seek=$((RANDOM % 600)) iflag=fullblock conv=notrunc,fsync 2>/dev/null"
    done
}

write_logs() {
    script="seq $RANDOM 60000 >>log"
    ((RANDOM % 2)) || script+="; mv log log.$((RANDOM % 3)); : >log"
}

write_small_files() {
    local dir=d$((RANDOM % 4))
    script="rm -rf $dir; mkdir -p $dir/sub; for i in \$(seq 150); do echo $RANDOM \$i >$dir/\$i; done; chmod 640 $dir/1?; ln -s ../1 $dir/sub/link"
}

write_sparse_files() {
    script="truncate -s $((4 + RANDOM % 5))M sparse; echo $RANDOM | dd of=sparse bs=1 seek=$((RANDOM * 100)) conv=notrunc 2>/dev/null"
    script+="; rm -f copy name; cp sparse copy; ln copy name"
}

model_write() {
    local pattern script
    draw pattern database logs small_files sparse_files
    "write_$pattern"
    (cd model && busybox sh -ec "umask 022; $script")
    in_db 1 "set -e; cd /data; umask 022; $script; sync -f ."
}

LISTING="find . -mindepth 1 | sort | xargs -r stat -c '%N %a %F'; find . -type f | sort | xargs -r stat -c '%n %h %s'; find . -type f | sort | xargs -r md5sum"

# model_compare WHAT FILE: that file has the listing of a volume.
model_compare() {
    diff <(cd model && busybox sh -c "$LISTING") "$2" || violated "after $1, the volume differs from the model"
}

# ---- operations and faults. $holder is the node of the pod ----

replace_pod() { nk 1 delete pod db-0; }

kill_katena() {
    net_end "$holder" KILL
    net_node_start "$holder"
}

# The stand-in for DRBD is there if the cluster has mirrored volumes.
reboot_node() {
    local before
    before=$(db_container 1)
    if [ -e bin/drbd-test ]; then
        host_dies "$holder"
    else
        net_end "$holder" KILL
        in_net "$holder" "$KATENA" server --cleanup --data-dir "$(net_dir "$holder")"
    fi
    net_node_start "$holder"
    wait_for "$MODEL_PATIENCE" has_other_container "$before"
}
has_other_container() { local now; now=$(db_container 1) && [ "$now" != "$1" ]; }

drain_node() {
    nk 1 drain "node$holder" --pod-selector app=db --timeout "${MODEL_PATIENCE}s"
    wait_for "$MODEL_PATIENCE" runs_elsewhere 1 "$holder"
    nk 1 uncordon "node$holder"
}

# compare_copy CLAIM: and deletes it.
compare_copy() {
    nk 1 create -f - <<<"$(jq -n --arg script "cd /copy; $LISTING" --arg claim "$1" --arg node "node$holder" '{apiVersion: "v1", kind: "Pod",
        metadata: {name: "reader"}, spec: {restartPolicy: "Never", hostNetwork: true, volumes: [{name: "v", persistentVolumeClaim: {claimName: $claim}}],
        nodeSelector: {"kubernetes.io/hostname": $node},
        containers: [{name: "c", image: "katena.local/busybox:1", command: ["sh", "-c", $script], volumeMounts: [{name: "v", mountPath: "/copy"}]}]}}')"
    wait_equal "$MODEL_PATIENCE" Succeeded nk 1 get pod reader -o 'jsonpath={.status.phase}'
    nk 1 logs reader >listing
    model_compare "a copy" listing
    nk 1 delete pod/reader "pvc/$1"
}

clone_claim() {
    local class
    draw class "${MODEL_CLASSES[@]}"
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: clone}, spec: {storageClassName: $class,
        accessModes: [ReadWriteOnce], resources: {requests: {storage: $SIZE}}, dataSource: {kind: PersistentVolumeClaim, name: data-db-0}}}"
    compare_copy clone
}

restore_backup() {
    local server=$holder
    [ -e "$(net_config "$holder")" ] || server=1 # an agent has none
    "$KATENA" backup now --data-dir "$(net_dir "$server")"
    "$KATENA" restore pvc/data-db-0 -n default --as restored --yes --data-dir "$(net_dir "$server")"
    compare_copy restored
}

undo_deletion() {
    nk 1 scale statefulset db --replicas 0
    nk 1 wait --for=delete pod/db-0 --timeout="${MODEL_PATIENCE}s"
    local name
    name=$(volume_name)
    nk 1 delete pvc data-db-0
    nk 1 wait --for=delete "pv/$name" --timeout="${MODEL_PATIENCE}s"
    "$KATENA" undo pvc/data-db-0 --yes --kubeconfig "$(net_config 1)"
    nk 1 scale statefulset db --replicas 1
}

# Into its own class, which gives it a new volume.
convert_claim() {
    volume 1 convert data-db-0 --class "$(nk 1 get pvc data-db-0 -o 'jsonpath={.spec.storageClassName}')"
}

# model_run CLASS MODE STEPS. The pod of a shared volume stays on one node, unless the nodes have an NFS client.
model_run() {
    local SIZE=100Mi operation operations holder is_pinned='' _
    echo "a claim of the class $1 with $2"
    mkdir model
    [[ $2 != ReadWriteMany || -n ${HAS_NFS_CLIENT:-} ]] || is_pinned=yes
    [ -z "$is_pinned" ] || nk 1 cordon -l 'kubernetes.io/hostname!=node1'
    CLASS=$1 MODE=$2 kept_set katena.local/busybox:1 0 "trap exit TERM; sleep 9000 & wait"
    wait_for "$MODEL_PATIENCE" runs_on 1
    for _ in $(seq "$3"); do
        holder=$(runs_on 1)
        operations=(replace_pod kill_katena reboot_node clone_claim restore_backup undo_deletion convert_claim)
        [[ $NET_COUNT = 1 || -n $is_pinned || $1 = @(local-path|limited) ]] || operations+=(drain_node drain_node)
        [[ $1 != mirrored || -z $is_pinned ]] || operations=(replace_pod kill_katena clone_claim restore_backup)
        model_write
        draw operation "${operations[@]}"
        echo "  $operation on node $holder"
        $operation
        [ "$1" != mirrored ] || wait_for "$MODEL_PATIENCE" is_in_sync
        wait_for "$MODEL_PATIENCE" runs_on 1
        wait_for "$MODEL_PATIENCE" in_db 1 true
        in_db 1 "cd /data; $LISTING" >listing
        model_compare "$operation" listing
    done
    nk 1 delete statefulset/db pvc/data-db-0
    nk 1 uncordon -l kubernetes.io/hostname
    rm -r model
}
