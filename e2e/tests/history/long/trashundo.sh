# `katena undo` at node 1 brings back volumes of every kind from the trash of node 2: with their files, their size limits and their
# replication. It can be repeated after a node was unreachable, and binds nothing in place of data that is gone.
#
# Tier: long
# Areas: history, volumes
. "$ROOT/e2e/lib/trash.sh"
kept_begin 3 "$ROOT/build/images/busybox.tar"
classes=(image local-path quick)
trash_class image "nodePath: $TEST_DIR/images, sizeLimit: Always, pathPattern: '{{ .PVC.Name }}'"
mkdir btrfs
truncate -s 512M disk
mkfs.btrfs -q disk
if mount -o loop disk btrfs; then
    trap 'net_finish; umount -l btrfs' EXIT
    btrfs quota enable btrfs
    trash_class btrfs "nodePath: $TEST_DIR/btrfs"
    classes=(btrfs "${classes[@]}")
fi
undo() { "$KATENA" undo --yes --kubeconfig "$(net_config "$1")" "${@:2}"; }
in_app() { nk 1 exec -n shop "deployment/$1" -- sh -c "cd /data && $2"; }
contents() { in_app "$1" 'sha256sum rows && stat -c "%N %u %a %Y" *'; }
declare -A before
remember() { before[$1]=$(contents "$1"); }
all_whole() { for class in "${classes[@]}"; do wait_equal 120 "${before[$class]}" contents "$class"; done; }
delete_shop() {
    nk 1 delete namespace shop --timeout 180s
    wait_equal 120 "" nk 1 get pv -o name
    check_equal "$(trashed)" "${classes[*]}"
}

nk 1 create namespace shop
for class in "${classes[@]}"; do
    trash_claim shop "$class" "$class" 2
    trash_app shop "$class"
    wait_for 60 in_app "$class" 'head -c 3000000 /dev/urandom >rows && chmod 640 rows && ln -sf rows link'
    wait_for 60 remember "$class"
done
wait_for 60 copied 1 2 0

echo "undo, while the deletion is still under way"
nk 1 delete namespace shop --wait=false
undo 1
all_whole
check_no_output trashed
wait_for 60 copied 1 2 0

echo "once more, after the node was killed"
delete_shop
net_end 2 KILL
wait_equal 60 2 net_acting 1
check_fails "node node2 is unreachable" volume 1 trash list
check_fails unreachable undo 1 --timeout 5s
net_node_start 2
wait_equal 120 "${classes[*]}" trashed
undo 1
all_whole

echo "deleted and undone in a minority, whose changes are then replayed"
net_cut "1 3" 2
wait_equal 60 1 net_acting 2
nk 1 create configmap meanwhile
nk 2 delete namespace shop --timeout 180s
undo 2
wait_for 120 nk 2 exec -n shop deployment/local-path -- test -s /data/rows
uids() { nk "$1" get pvc -n shop -o 'jsonpath={.items[*].metadata.uid}'; }
undone=$(uids 2)
net_heal
wait_equal 180 "$undone" uids 1
all_whole

echo "limits and links are as before"
[ "$(du -m images/*.img | cut -f1)" -ge 32 ] || fail "the image has holes"
test -s images/image/rows
overfill='dd if=/dev/zero of=more bs=1M count=40 conv=fsync'
check_fails "No space left" in_app image "$overfill"
[ "${classes[0]}" != btrfs ] || check_fails "quota exceeded" in_app btrfs "$overfill"

echo "a full volume comes back, and a purged one does not"
delete_shop
volume 3 trash purge shop/local-path
check_fails local-path undo 1
for class in "${classes[@]}"; do
    [ "$class" = local-path ] || wait_contains 120 "${before[$class]%% *}" contents "$class"
done
check_output_lacks local-path nk 1 get pv -o 'jsonpath={..claimRef.name}'

echo "the replicated volume fails over"
wait_for 60 copied 1 2 0
net_end 2 KILL
nk 1 delete pod -n shop -l app=quick --wait=false
on_another_node() { nk 1 get pod -n shop -l app=quick --field-selector status.phase=Running,spec.nodeName!=node2 -o name | grep .; }
wait_for 120 on_another_node
wait_equal 120 "${before[quick]}" contents quick
check_equal "$(retained_count 1)" 0
