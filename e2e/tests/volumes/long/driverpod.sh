# A CSI driver takes the place of the built-in storage in the way of Longhorn's: it runs in a privileged pod, from which
# its mounts reach other pods by Bidirectional propagation, and its class is the default. kubectl does its provisioner's
# and attacher's part. Then the built-in class comes back.
#
# Tier: release
# Areas: volumes, pods
# Tools: grpc, replacements
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
replacing_begin 1
replacing_start
plugins=$(net_dir 1)/kubelet
defaults() { nk 1 get storageclass --no-headers --ignore-not-found | awk '/\(default\)/ { print $1 }' | xargs; }
wait_equal 60 local-path defaults
replacing_configure 'disable: [storage]'
wait_equal 60 '' defaults

# Python and its libraries are the host's. /disk is the pod's own, so the host sees it only by what is propagated.
nk 1 create -f - <<Y
{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: test.io}, spec: {}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: test.io,
 metadata: {name: other, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
---
apiVersion: v1
kind: Pod
metadata: {name: driver}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [/bin/sh, -ec, 'busybox ln -s usr/lib usr/lib64 /; mkdir /disk; busybox mount -t tmpfs in-the-pod /disk;
      exec /usr/bin/python3 -Bu /e2e/csi_driver.py $plugins']
    securityContext: {privileged: true}
    volumeMounts:
    - {name: usr, mountPath: /usr, readOnly: true}
    - {name: e2e, mountPath: /e2e, readOnly: true}
    - {name: registry, mountPath: $plugins/plugins_registry}
    - {name: plugins, mountPath: $plugins/plugins, mountPropagation: Bidirectional}
    - {name: pods, mountPath: $plugins/pods, mountPropagation: Bidirectional}
  volumes:
  - {name: usr, hostPath: {path: /usr}}
  - {name: e2e, hostPath: {path: $ROOT/e2e/fakes}}
  - {name: registry, hostPath: {path: $plugins/plugins_registry, type: Directory}}
  - {name: plugins, hostPath: {path: $plugins/plugins, type: Directory}}
  - {name: pods, hostPath: {path: $plugins/pods, type: Directory}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: user}, spec: {terminationGracePeriodSeconds: 1, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],
 containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /v}]}]}}
Y
wait_equal 120 'other test.io' nk 1 get pvc data -o 'jsonpath={.spec.storageClassName} {.metadata.annotations.volume\.kubernetes\.io/storage-provisioner}'
nk 1 create -f - <<'Y'
{apiVersion: v1, kind: PersistentVolume, metadata: {name: made}, spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce],
 storageClassName: other, claimRef: {namespace: default, name: data}, csi: {driver: test.io, volumeHandle: h1}}}
Y
wait_for 120 nk 1 patch "volumeattachment/csi-$(printf h1test.ionode1 | sha256sum | cut -c-64)" --subresource status --type merge \
    -p 'status: {attached: true, attachmentMetadata: {source: /disk}}'
nk 1 wait pod/user --for condition=Ready --timeout 120s
nk 1 exec user -- sh -c 'echo one >/v/file'
check_equal "$(nk 1 exec driver -- cat /disk/file)" one

echo "the volume stays while the node starts again, and goes with its pod"
replacing_configure 'disable: [storage]'
check_equal "$(nk 1 exec user -- cat /v/file)" one
grep -q in-the-pod /proc/mounts
nk 1 delete pod user --timeout 120s
wait_equal 120 '' nk 1 get volumeattachments -o name
check_output_lacks in-the-pod cat /proc/mounts
check_equal "$(nk 1 exec driver -- cat /disk/file)" one

echo "the built-in class again"
nk 1 delete pvc/data pv/made pod/driver storageclass/other csidriver/test.io --timeout 120s
replacing_configure
wait_equal 60 local-path defaults
