# What Kubernetes' external storage tests need to test the built-in classes. Sourced by run, in the test's directory.
# DRBD is the stand-in of the end-to-end tests. ReadWriteMany is left out, because it needs a kernel with NFS, and so are
# clones, whose tests expect a CSI volume.
. "$ROOT/e2e/lib/mirrored.sh"

# storage_driver CLASS SIZE_IS_UNENFORCED
storage_driver() {
    cat >"$1.yaml" <<YAML
StorageClass: {FromExistingClassName: $1}
SnapshotClass: {FromFile: $PWD/$1-snapshots.yaml}
DriverInfo:
  Name: $1
  SupportedSizeRange: {Min: 100Mi, Max: 16Gi}
  TopologyKeys: [kubernetes.io/hostname]
  Capabilities: {persistence: true, fsGroup: true, exec: true, multipods: true, singleNodeVolume: true, topology: true,
    controllerExpansion: true, readWriteOncePod: true, snapshotDataSource: true, FSResizeFromSourceNotSupported: $2}
YAML
    printf '%s\n' "apiVersion: snapshot.storage.k8s.io/v1" "kind: VolumeSnapshotClass" "driver: snapshot.katena.io" "deletionPolicy: Delete" >"$1-snapshots.yaml"
    TEST_OPTIONS+=(--storage.testdriver "$PWD/$1.yaml")
}

storage_prepare() {
    nk 1 apply --server-side -f "$TOOLS/volume-snapshots"
    storage_driver local-path true
    storage_driver kept true
    storage_driver mirrored false
}
