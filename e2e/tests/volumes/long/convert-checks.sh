# A conversion is refused before it stops a pod if the image would lack inodes, or a Job would fail. The size that it names will do.
# It finishes although the old directory cannot be removed, replaces a damaged image, and the claim keeps its backups.
#
# Tier: long
# Areas: volumes, backup
. "$ROOT/e2e/lib/kept.sh"
data=$(net_dir 1)
trap 'umount -l "$data"/storage/*/held 2>/dev/null || true; net_finish' EXIT
backups_configure
kept_begin 1 "$ROOT/build/images/busybox.tar"
nk 1 create -f - <<Y
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: image}, provisioner: rancher.io/local-path,
 volumeBindingMode: WaitForFirstConsumer, parameters: {copyOnWrite: "true"}}
Y
CLASS=local-path SIZE=16Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 in_db 1 "cd /data && mkdir held && seq 5000 | xargs touch"
count() { in_db 1 "ls /data | wc -l"; }
container=$(db_container 1)

echo "too many files"
check_fails "5001 inodes" volume 1 convert data-db-0 --class image
if printed=$(volume 1 convert data-db-0 2>&1); then fail "it is converted"; fi
size=$(grep -oP 'has to request \K\d+Mi' <<<"$printed")
check_equal "$(db_container 1)" "$container"
nk 1 patch pvc data-db-0 -p "{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"$size\"}}}}"
wait_equal 60 "$size" nk 1 get pvc data-db-0 -o 'jsonpath={.status.capacity.storage}'

echo "a Job"
nk 1 create -f - <<Y
---
{apiVersion: batch/v1, kind: Job, metadata: {name: report}, spec: {backoffLimit: 0, template: {spec: {
  restartPolicy: Never, hostNetwork: true, terminationGracePeriodSeconds: 0, volumes: [{name: v, persistentVolumeClaim: {claimName: data-db-0}}],
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /v}]}]}}}}
Y
wait_for 60 nk 1 exec job/report -- true
check_fails "the Job report would count as a failure" volume 1 convert data-db-0
nk 1 patch job report -p '{"spec":{"suspend":true}}'
wait_equal 60 "" nk 1 get pods -l job-name=report -o name

echo "a mount keeps the old directory"
mount -t tmpfs tmpfs "$data"/storage/*_data-db-0/held
volume 1 convert data-db-0
wait_for 60 told 1 "VolumeFailedDelete.*converting"
wait_equal 90 5000 count
wait_for 60 told 1 "VolumeAlmostFull.*inodes"
umount "$data"/storage/*.converting/held

echo "an error in the mounted image names a change of class"
device=$(findmnt -nvo SOURCE -T "$(realpath "$data"/storage/*_data-db-0)" | tail -1)
echo test >"/sys/fs/ext4/$(basename "$(realpath "$device")")/trigger_fs_error"
wait_for 60 told 1 "VolumeDamaged.*katena volume convert default/data-db-0 --class local-path"
wait_contains 60 "has a damaged file system" "$KATENA" diagnose -n default --kubeconfig "$(net_config 1)"

echo "the copies from before a change of class stay, and the next follows by itself"
copies_listed() { "$KATENA" backup list pvc/data-db-0 -n default -o json --kubeconfig "$(net_config 1)" | jq '.copies | length'; }
"$KATENA" backup now --data-dir "$data"
before=$(copies_listed)
run_with 1 migration "echo later >/data-db-0/1" data-db-0
volume 1 convert data-db-0 --class local-path
has_more() { (($(copies_listed) > before)); }
wait_for 60 has_more
wait_equal 90 5000 count

echo "a pod that has ended does not keep the old volume from the trash"
wait_contains 60 '"claim": "data-db-0"' volume 1 trash list -o json
