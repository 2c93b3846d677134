# A user deletes claims on a server that is cut off, which moves their data to its trash. The majority has revoked that user's rights,
# so the merge drops the deletions. The claims then have all their data again.
#
# Tier: long
# Areas: volumes, partitions
. "$ROOT/e2e/lib/kept.sh"
kept_begin 3 "$ROOT/build/images/busybox.tar"
nk 1 create clusterrolebinding former-admin --clusterrole cluster-admin --user former-admin
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: limited}, provisioner: rancher.io/local-path,
    volumeBindingMode: WaitForFirstConsumer, parameters: {sizeLimit: Always}}'
claims=(local-path limited quick)
for claim in "${claims[@]}"; do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $claim},
        spec: {storageClassName: $claim, accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}}"
done
run_with 3 before "echo before | tee /local-path/rows /limited/rows /quick/rows" "${claims[@]}"
nk 3 delete pod before
wait_for 60 copied 1 2 0
wait_for 60 net_agree

net_cut "1 2" 3
wait_equal 60 minority net_side 3
nk 1 delete clusterrolebinding former-admin
for directory in "$(net_dir 3)"/storage/pvc-*/; do echo during >"$directory/late"; done
nk 3 --as former-admin delete pvc "${claims[@]}"
wait_equal 60 "" nk 3 get pv -o name

net_heal
wait_contains 90 "delete by former-admin" "$KATENA" chain conflicts --data-dir "$(net_dir 1)"
run_with 3 after "cat /local-path/rows /local-path/late /limited/rows /limited/late /quick/rows" "${claims[@]}"
check_equal "$(nk 3 logs after | xargs)" "before during before during before"
wait_equal 60 during left_file 1 3 late
check_no_output ls -A "$(net_dir 3)/volume-trash"
