# A volume of a CSI driver from its claim to its end, over a restart of the node; an inline volume; a raw device. The
# driver is a gRPC server, and kubectl does what its provisioner, attacher and resizer would.
#
# Tier: full
# Areas: volumes
# Tools: grpc, nfs
# Variants: agent
plugins=$DATA_DIR/kubelet
[ "$E2E_ROLE" = server ] || k label nodes --all test.io/rack=a # an agent sets no topology labels
wait_for 60 [ -d "$plugins/plugins_registry" ]
/usr/bin/python3 -Bu "$ROOT/e2e/fakes/csi_driver.py" "$plugins" >calls &
driver=$!
mkdir disk
echo raw | dd of=image conv=sync status=none
device=$(losetup --find --show image)
trap 'kill $driver; losetup -d "$device"' EXIT
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
calls() { sed -n "s/ $1//p" calls | xargs; }
told() { k events | grep -F "$1"; }
status() { k patch "$1" --subresource status --type merge -p "status: {$2}"; }
size='accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}'
k create -f - <<Y
apiVersion: v1
kind: List
items:
- apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  metadata: {name: test.io}
  spec: {podInfoOnMount: true, volumeLifecycleModes: [Persistent, Ephemeral], tokenRequests: [{audience: vault}], storageCapacity: true}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: test}, provisioner: test.io, volumeBindingMode: WaitForFirstConsumer, allowVolumeExpansion: true}
- {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, metadata: {name: fast}, driverName: test.io, parameters: {iops: "9"}}
- {apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {key: sesame}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {$size, storageClassName: test, volumeAttributesClassName: fast}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: raw}, spec: {$size, storageClassName: "", volumeMode: Block}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: raw}
  spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], volumeMode: Block, csi: {driver: test.io, volumeHandle: h2}}
- apiVersion: v1
  kind: Pod
  metadata: {name: stays}
  spec:
    containers:
    - name: c
      image: katena.local/busybox:1
      command: [sh, -c, 'trap exit TERM; cat /inline/told; echo; sleep 1000 & wait']
      volumeMounts: [{name: data, mountPath: /data, subPath: part}, {name: inline, mountPath: /inline}]
    volumes:
    - {name: data, persistentVolumeClaim: {claimName: data}}
    - {name: inline, csi: {driver: test.io, volumeAttributes: {colour: red}, nodePublishSecretRef: {name: key}}}
Y
wait_equal 60 'id-7 9 test.io/rack' k get csinode "$node" -o 'jsonpath={range .spec.drivers[*]}{.nodeID} {.allocatable.count} {.topologyKeys[*]}{end}'
wait_for 60 told 'did not have enough free storage'
k create -f - <<<'---
{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: a}, storageClassName: test, capacity: 1Gi, nodeTopology: {matchLabels: {test.io/rack: a}}}'
wait_equal 60 test.io k get pvc data -o 'jsonpath={.metadata.annotations.volume\.kubernetes\.io/storage-provisioner}'
k create -f - <<Y
apiVersion: v1
kind: PersistentVolume
metadata: {name: made}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteOnce]
  storageClassName: test
  volumeAttributesClassName: fast
  claimRef: {namespace: $NS, name: data}
  csi: {driver: test.io, volumeHandle: h1, fsType: ext4, nodeStageSecretRef: {namespace: $NS, name: key},
        nodeExpandSecretRef: {namespace: $NS, name: late}}
Y
attach() { # HANDLE SOURCE
    wait_for 60 status "volumeattachment/csi-$(printf %s "$1test.io$node" | sha256sum | cut -c-64)" "attached: true, attachmentMetadata: {source: $2}"
}
wait_for 60 status "volumeattachment/csi-$(printf %s "h1test.io$node" | sha256sum | cut -c-64)" "attachError: {message: no cable}"
wait_for 60 told 'AttachVolume.Attach failed for volume "made" : no cable'
attach h1 "$TEST_DIR/disk"
wait_for 60 told 'AttachVolume.Attach succeeded for volume "made"'
inline() { k logs stays | jq -r '[.colour, .key, .["csi.storage.k8s.io/pod.name"], (.["csi.storage.k8s.io/serviceAccount.tokens"] | fromjson.vault.token[:2])] | join(" ")'; }
wait_equal 60 'red sesame stays ey' inline
check_output_lacks "not attached to the node yet" k events
in_use() { k get node "$node" -o 'jsonpath={.status.volumesInUse[*]},{.status.volumesAttached[*].name}'; }
wait_equal 60 'kubernetes.io/csi/test.io^h1,kubernetes.io/csi/test.io^h1' in_use
used() { k get --raw "/api/v1/nodes/$node/proxy/metrics/volumes" | grep "^kubelet_volume_stats_used_bytes{namespace=.$NS.,persistentvolumeclaim=.data.} 7$"; }
wait_for 60 used

# A pod that has ended gives its volumes back, but the other pod's stays staged. It mounts as a driver's pod does.
node_configure
k create -f - <<Y
apiVersion: v1
kind: Pod
metadata: {name: ends}
spec:
  restartPolicy: Never
  securityContext: {fsGroup: 6}
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'head -n 1 /dev/raw >/data/part/copy']
    volumeMounts: [{name: data, mountPath: /data}, {name: pods, mountPath: /pods, mountPropagation: HostToContainer}]
    volumeDevices: [{name: raw, devicePath: /dev/raw}]
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: raw, persistentVolumeClaim: {claimName: raw}}
  - {name: pods, hostPath: {path: $plugins/pods, type: Directory}}
Y
attach h2 "$device"
wait_equal 60 'stage publish unpublish unstage' calls h2
wait_equal 60 'stage sesame publish stage sesame publish unpublish' calls h1
check_equal "$(k exec stays -- cat /data/copy) $(stat -c %g disk/part/copy)" 'raw 6'

k patch pvc data -p 'spec: {resources: {requests: {storage: 2Mi}}}'
k patch pv made -p 'spec: {capacity: {storage: 2Mi}}'
status pvc/data 'allocatedResourceStatuses: {storage: NodeResizePending}, conditions: [{type: FileSystemResizePending, status: "True"}]'
wait_for 60 told '"late" not found' # no refusal of the driver's, so it is tried again
k create secret generic late
wait_equal 60 '2Mi fast' k get pvc data -o 'jsonpath={.status.capacity.storage}{.status.conditions[*]} {.status.currentVolumeAttributesClassName}'

echo "a size that the driver refuses is not asked for again"
k patch pvc data -p 'spec: {resources: {requests: {storage: 4Mi}}}'
k patch pv made -p 'spec: {capacity: {storage: 4Mi}}'
status pvc/data 'allocatedResourceStatuses: {storage: NodeResizePending}'
wait_equal 60 'NodeResizeInfeasible failed to expand pvc with NodeExpandVolume: too large' \
    k get pvc data -o 'jsonpath={.status.allocatedResourceStatuses.storage} {.status.conditions[?(@.type=="NodeResizeError")].message}'

echo "a volume that another node has enlarged first, and one that the driver refuses"
mkdir shared
for name in shared bad; do
    k create -f - <<Y
{apiVersion: v1, kind: PersistentVolume, metadata: {name: $name},
 spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteMany], csi: {driver: test.io, volumeHandle: $name}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $name},
 spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Mi}}, storageClassName: "", volumeName: $name}}
---
{apiVersion: v1, kind: Pod, metadata: {name: $name}, spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: $name}}],
 terminationGracePeriodSeconds: 1, containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "1000"]}]}}
Y
    attach $name "$TEST_DIR/shared"
done
k wait pod/shared --for condition=Ready --timeout 60s
k patch pv shared -p 'spec: {capacity: {storage: 2Mi}}'
status pvc/shared 'capacity: {storage: 2Mi}'
wait_equal 60 'stage publish expand 2097152' calls shared
wait_for 60 told 'no such volume'

echo "however often a pod has failed, it tries at short intervals again when an attachment or a driver has come"
staged_bad() { [ "$(grep -c '^stage bad' calls)" -ge "$1" ]; }
for round in $(seq 12); do
    tries=$(grep -c '^stage bad' calls)
    attach bad "$TEST_DIR/$round"
    wait_for 60 staged_bad $((tries + 1))
done
wait_for 60 staged_bad $((tries + 4))

echo "a pod does not wait for a volume that stays staged; its attachment does"
touch busy
k delete --timeout 60s pod/shared pod/bad
attached() { k get volumeattachments -o 'jsonpath={.items[*].spec.source.persistentVolumeName}' | xargs -n1 | sort | xargs; }
wait_contains 60 'unpublish unstage' calls shared
wait_equal 60 'made shared' attached
node_configure
rm busy
wait_equal 60 made attached
k delete --timeout 60s {pvc,pv}/{shared,bad}

k delete vac fast --wait=false
k delete pod stays ends --timeout 60s
check_contains "$(calls h1)" 'publish unpublish expand 2097152 expand 4194304 unpublish unstage'
wait_equal 60 , in_use
wait_equal 60 '' k get volumeattachments -o name
check_output_lacks un calls bad
check_no_output find "$plugins/plugins" -ignore_readdir_race -name globalmount
check_equal "$(cat disk/part/copy)$(ls "$plugins/pods")$(ls "$DATA_DIR/csi")" raw
k delete --timeout 60s vac/fast pvc/data pvc/raw pv/made pv/raw sc/test csidriver/test.io
rm "$plugins"/plugins_registry/*.sock
wait_equal 60 '' k get csinode "$node" -o 'jsonpath={.spec.drivers[*]}'
k delete csinode "$node"
k label node "$node" test.io/rack-
