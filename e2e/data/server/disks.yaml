apiVersion: v1
kind: Secret
metadata: {name: chap}
stringData:
  node.session.auth.username: ali
  node.session.auth.password: open sesame=1
  node.session.auth.username_in: cave
  node.session.auth.password_in: sesame-in-return
---
apiVersion: v1
kind: Secret
metadata: {name: wrong}
stringData: {node.session.auth.username: ali, node.session.auth.password: open barley}
---
# As a node tells that has the writer's disk.
apiVersion: v1
kind: Node
metadata: {name: other}
spec: {unschedulable: true}
status: {volumesInUse: ["kubernetes.io/iscsi/127.0.0.1:3260:iqn.2026-01.test.katena:secret:1"]}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: blank}
spec:
  capacity: {storage: 16Mi}
  accessModes: [ReadWriteOnce]
  volumeMode: Filesystem
  iscsi:
    targetPortal: 127.0.0.1
    iqn: iqn.2026-01.test.katena:secret
    lun: 1
    chapAuthSession: true
    secretRef: {name: chap, namespace: default}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: blank}
spec: {storageClassName: "", volumeName: blank, volumeMode: Filesystem, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: raw}
spec:
  capacity: {storage: 16Mi}
  accessModes: [ReadWriteOnce]
  volumeMode: Block
  iscsi:
    targetPortal: 127.0.0.1
    iqn: iqn.2026-01.test.katena:secret
    lun: 3
    chapAuthSession: true
    secretRef: {name: chap, namespace: default}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: raw}
spec: {storageClassName: "", volumeName: raw, volumeMode: Block, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {fsGroup: 77}
  volumes: [{name: v, persistentVolumeClaim: {claimName: blank}}, {name: raw, persistentVolumeClaim: {claimName: raw}}]
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts: [{name: v, mountPath: /v}]
    volumeDevices: [{name: raw, devicePath: /dev/raw}]
    command:
    - sh
    - -c
    - |
      echo written >/v/text
      awk '$2 == "/v" {print $3}' /proc/mounts
      stat -c %g /v/text
      [ -b /dev/raw ] && echo raw >/dev/raw && echo raw: yes
      echo end; exec sleep 86400
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: shown}
spec:
  capacity: {storage: 16Mi}
  accessModes: [ReadOnlyMany]
  volumeMode: Block
  iscsi: {targetPortal: 127.0.0.1, iqn: "iqn.2026-01.test.katena:secret", lun: 3, readOnly: true, chapAuthSession: true, secretRef: {name: chap}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shown}
spec: {storageClassName: "", volumeName: shown, volumeMode: Block, accessModes: [ReadOnlyMany], resources: {requests: {storage: 16Mi}}}
---
# It has the writer's disks, too: the raw one by a volume that only reads.
apiVersion: v1
kind: Pod
metadata: {name: twin}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: v, persistentVolumeClaim: {claimName: blank}}, {name: raw, persistentVolumeClaim: {claimName: shown}}]
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts: [{name: v, mountPath: /v}]
    volumeDevices: [{name: raw, devicePath: /dev/raw}]
    command:
    - sh
    - -c
    - |
      exec 2>/dev/null
      until [ "$(head -c 3 /dev/raw)" = raw ]; do sleep 1; done
      cat /v/text
      echo spoilt >/dev/raw || echo raw: no
      echo end; exec sleep 86400
---
apiVersion: v1
kind: Pod
metadata: {name: fibre}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: v, fc: {wwids: ["WWID"], fsType: ext2}}]
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts: [{name: v, mountPath: /v}]
    command: [sh, -c, 'awk ''$2 == "/v" {print $3, substr($4, 1, 2)}'' /proc/mounts; echo end; exec sleep 86400']
---
# Its disk has data, and no signature.
apiVersion: v1
kind: Pod
metadata: {name: careful}
spec:
  nodeName: box
  volumes:
  - name: v
    iscsi: {targetPortal: 127.0.0.1, iqn: "iqn.2026-01.test.katena:secret", lun: 2, chapAuthSession: true, secretRef: {name: chap}}
  containers: [{name: c, image: "katena.local/nginx:1", volumeMounts: [{name: v, mountPath: /v}]}]
---
# Its password is wrong, and the session of the others is not for it.
apiVersion: v1
kind: Pod
metadata: {name: stranger}
spec:
  nodeName: box
  volumes:
  - name: v
    iscsi: {targetPortal: 127.0.0.1, iqn: "iqn.2026-01.test.katena:secret", lun: 4, chapAuthSession: true, secretRef: {name: wrong}}
  containers: [{name: c, image: "katena.local/nginx:1", volumeMounts: [{name: v, mountPath: /v}]}]
