# A node loses power just after containerd has unpacked an image, which it does not sync. The node unpacks it again, without
# any source. It leaves the images alone that it has synced.
#
# Tier: long
# Areas: pods
. "$ROOT/e2e/lib/faults.sh"
NET_OPTIONS=()
net_begin 1
disk_attach 1
net_cluster_start
runtime=$(net_dir 1)/containerd
ctr1() { ctr --address "$runtime/containerd.sock" --namespace k8s.io "$@"; }
layers() { ctr1 snapshots list | awk '$NF == "Committed" {print $1}' | sort; }
all_synced() { [ "$(layers)" = "$(jq -r 'keys[]' "$runtime/synced-layers.json" | sort)" ]; }

cut_power() {
    disk_cut_power 1
    net_end 1 KILL
    in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)" || true
    wait_for 60 umount --recursive "$(net_dir 1)"
    wait_equal 60 "" losetup --associated disk1
    mount -o loop disk1 "$(net_dir 1)"
}

# new_image NAME: busybox with another layer, which has the file /NAME.
new_image() {
    mkdir "$1"
    tar -C "$1" -xf "$ROOT/build/images/busybox.tar"
    python3 - "$1" <<'PYTHON'
import hashlib, io, json, os, sys, tarfile
name = sys.argv[1]
os.chdir(name)
[manifest] = json.load(open("manifest.json"))
config = json.load(open(manifest["Config"]))
with tarfile.open("more.tar", "w") as layer:
    entry = tarfile.TarInfo(name)
    entry.size = len(b"whole")
    layer.addfile(entry, io.BytesIO(b"whole"))
config["rootfs"]["diff_ids"].append("sha256:" + hashlib.sha256(open("more.tar", "rb").read()).hexdigest())
json.dump(config, open("more.json", "w"))
json.dump([{"Config": "more.json", "RepoTags": [f"katena.local/{name}:1"], "Layers": manifest["Layers"] + ["more.tar"]}],
          open("manifest.json", "w"))
PYTHON
    tar -C "$1" -c . | ctr1 images import -
}
reads() { nk 1 run "$1" --image "katena.local/$2:1" --restart Never -- sh -c "echo read \$(cat /$2)"; }

echo "during the first start"
cut_power
net_node_start 1
net_who_pod after 1 | nk 1 create -f -
wait_contains 60 "after serves" nk 1 logs after
nk 1 delete pod after --grace-period 1

echo "after an import by ctr, which is like a pull"
new_image old
wait_for 60 all_synced
kill -STOP "$(net_pid 1)" # so that it syncs nothing, however slow the test is
new_image new
sync --file-system "$runtime"
cut_power
# That is what ext4 leaves if it has committed its journal, and not yet written the data.
truncate --no-create --size 0 "$(find "$runtime/root" -path '*/fs/new')"
net_node_start 1
for name in old new; do
    reads $name $name
    wait_equal 60 "read whole" nk 1 logs $name
done
check_contains "$(cat node1.log)" "unpacking image katena.local/new:1 again"
check_no_match "unpacking image katena.local/old:1" node1.log
