# The volume trash on a disk of 100 MiB: large volumes, giving way to new volumes, and `katena volume trash`.
#
# Tier: ci
# Areas: volumes
# Variants: agent, tsan
wait_for 60 node_started
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
mkdir disk
mount -t tmpfs -o size=100m disk disk
trap 'umount -l disk' EXIT
for limit in Never Always; do
    k create -f - <<Y
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: trash-${limit,}}, provisioner: rancher.io/local-path,
 volumeBindingMode: WaitForFirstConsumer, parameters: {nodePath: $TEST_DIR/disk, sizeLimit: $limit}}
Y
done
trash() { "$KATENA" volume trash "$@"; }
listed() { trash list -n "$NS" -o json | jq -r '[.items[].claim] | join(" ")'; }
purges() { kubectl get events -n default --field-selector reason=VolumePurged,type=Warning; }
used_mib() { df -BM --output=used disk | tr -dc 0-9; }
claim() { # NAME CLASS SIZE
    k create -f - <<Y
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1, annotations: {volume.kubernetes.io/selected-node: $node}},
 spec: {storageClassName: trash-$2, accessModes: [ReadWriteOnce], resources: {requests: {storage: $3}}}}
Y
}
bound() { k wait --for 'jsonpath={.status.phase}=Bound' "pvc/$1" --timeout 60s; }
deleted() { # NAME BYTES
    claim "$1" never 1Gi
    bound "$1"
    fallocate -l "$2" "$(echo disk/*_"$1")/file"
    k delete pvc "$1"
    wait_equal 60 "" find disk -maxdepth 1 -name 'pvc-*'
}

echo "size alone purges nothing"
deleted large 60M
for name in b c; do deleted $name 4M; done
check_equal "$(listed)" "large b c"
trash purge "$NS/large"

echo "a new volume takes what it needs, unless it cannot fit anyway"
claim huge always 1Gi
wait_contains 60 "has no space" k events --for pvc/huge
check_equal "$(listed)" "b c"
claim wide always 84Mi
bound wide
check_equal "$(listed)" c
wait_contains 30 "because the disk is low on space" purges
k annotate pvc wide katena.io/trash=false
k delete pvc huge wide
wait_equal 60 "" find disk -maxdepth 1 -name 'pvc-*'
wait_equal 60 4 used_mib # the loop device lets go of the file later

echo "an image counts by what it contains"
claim image always 16Mi
bound image
k delete pvc image
wait_equal 60 "c image" listed
check_equal "$(trash list -n "$NS" | awk '$2 == "c" {print $1, $3, $4}')" "$NS $node 4096Ki"

echo "bad input and missing rights delete nothing"
check_fails "either a claim or volume, or --all" trash purge
check_fails "either a claim or volume, or --all" trash purge c --all
check_fails "is not in the trash" trash purge other/c
check_fails "must be a name" trash purge --all -n ""
check_fails "all=true" kubectl delete --raw /katena/v1/trash
check_fails 'supported values: "false", "true"' k annotate storageclass trash-never katena.io/trash=no
check_fails "must be a duration" k annotate namespace kube-system katena.io/trash-retention=long --overwrite
check_fails "set it on the namespace kube-system" k annotate namespace "$NS" katena.io/trash-retention=1h
k create clusterrole trash-path --verb get,delete --non-resource-url /katena/v1/trash
k create clusterrole trash-list --verb list --resource persistentvolumes
k create clusterrolebinding trash-path --clusterrole trash-path --user tenant --user viewer
k create clusterrolebinding trash-list --clusterrole trash-list --user viewer
k create rolebinding tenant --clusterrole admin --user tenant
check_fails 'cannot list resource "persistentvolumes"' kubectl --as tenant get --raw "/katena/v1/trash?namespace=$NS"
check_contains "$(kubectl --as viewer get --raw /katena/v1/trash)" '"claim":"c"'
check_fails 'cannot delete resource "persistentvolumes"' kubectl --as viewer delete --raw '/katena/v1/trash?all=true'
check_equal "$(listed)" "c image"

check_contains "$(trash purge "$NS/c")" "is purged from node $node"
check_equal "$(trash purge "$(basename disk/.trash/*/*.img .img)" -o json | jq -r '.items[].claim')" image
check_no_output ls -A disk
k delete {clusterrole,clusterrolebinding}/trash-{path,list} storageclass/trash-{never,always}
