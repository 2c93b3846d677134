# A copy-on-write volume moves between a host with btrfs, one without its tools, and one with an image. Its pod also
# creates a subvolume, which no snapshot has. With the default of new classes, it gets no image.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
mkdir -p "$(net_dir 1)/storage" tools
truncate -s 2G btrfs.img
mkfs.btrfs -q btrfs.img >/dev/null
mount -o loop btrfs.img "$(net_dir 1)/storage"
trap 'net_finish; umount -l "$(net_dir 1)/storage"' EXIT
printf '#!/bin/sh\necho "not on this host" >&2; exit 1\n' >tools/mkfs.ext4
# shellcheck disable=SC2016
printf '#!/bin/sh\nPATH=%q:$PATH exec %q "$@"\n' "$PWD/tools" "$KATENA" >katena2
chmod +x tools/mkfs.ext4 katena2
NET_PROGRAMS[2]=$PWD/katena2
kept_begin 3 "$ROOT/build/images/busybox.tar"
for i in 2 3; do nk 1 cordon "node$i"; done
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: images}, provisioner: katena.io/kept,
    volumeBindingMode: WaitForFirstConsumer, parameters: {every: 2s, copyOnWrite: "true"}}'
CLASS=images SIZE=100Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_equal 120 1 runs_on 1
path() { nk 1 get pv -o 'jsonpath={..local.path}'; }
message() { nk 1 get pvc data-db-0 -o 'jsonpath={.status.conditions[?(@.type=="Kept")].message}'; }
# move FROM TO
move() {
    local before
    before=$(in_db 1 "cd /data; head -c 3000000 /dev/urandom >on-$1; find . -type f | sort | xargs md5sum")
    nk 1 uncordon "node$2"
    nk 1 drain "node$1" --pod-selector app=db
    wait_equal 120 "$2" runs_on 1
    check_equal "$(in_db 1 "cd /data; find . -type f | sort | xargs md5sum")" "$before"
    wait_equal 60 "" find "$(net_dir "$1")/storage" -mindepth 1
}

btrfs subvolume show "$(path)" >/dev/null
wait_for 60 copied 1 2 0
btrfs subvolume create "$(path)/nested"
in_db 1 "echo layer >/data/nested/file"
move 1 2
wait_contains 60 "It is a plain directory" message
check_contains "$(grep 'is not copy-on-write' node2.log)" "not on this host"
move 2 3
[ -L "$(path)" ] || fail "it has no image"
move 3 1
btrfs subvolume show "$(path)" >/dev/null
check_output_lacks "plain directory" message

nk 1 annotate pv --all --overwrite kept.katena.io/copyOnWrite=OnBtrfs
move 1 3
check_equal "$(stat -c %F "$(path)")" directory
move 3 1
btrfs subvolume show "$(path)" >/dev/null
