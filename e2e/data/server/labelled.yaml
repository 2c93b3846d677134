apiVersion: v1
kind: PersistentVolume
metadata: {name: alone}
spec:
  capacity: {storage: 16Mi}
  accessModes: [ReadWriteOncePod]
  volumeMode: Filesystem
  iscsi:
    targetPortal: 127.0.0.1
    iqn: iqn.2026-01.test.katena:secret
    lun: 4
    chapAuthSession: true
    secretRef: {name: chap, namespace: default}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: alone}
spec: {storageClassName: "", volumeName: alone, volumeMode: Filesystem, accessModes: [ReadWriteOncePod], resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: labelled}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {seLinuxOptions: {type: other_container_t, level: "s0:c1,c2"}}
  volumes:
  - {name: empty, emptyDir: {}}
  - {name: claim, persistentVolumeClaim: {claimName: claim}}
  - {name: alone, persistentVolumeClaim: {claimName: alone}}
  - {name: host, hostPath: {path: /nas/files}}
  - {name: secret, secret: {secretName: wrong}}
  - {name: image, image: {reference: "katena.local/nginx:1"}}
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts:
    - {name: empty, mountPath: /v/empty}
    - {name: claim, mountPath: /v/claim}
    - {name: alone, mountPath: /v/alone}
    - {name: host, mountPath: /v/host}
    - {name: secret, mountPath: /v/secret}
    - {name: image, mountPath: /v/image}
    command:
    - sh
    - -c
    - |
      exec 2>/dev/null
      cd /v
      echo $(tr -d '\0' </proc/self/attr/current) wrote:
      for v in empty claim alone host; do echo text >$v/text && echo $v; done
      echo >>/etc/hosts && echo hosts
      echo read:
      cat host/text >/dev/null && echo host
      cat secret/* >/dev/null && echo secret
      cat image/bin/sh >/dev/null && echo image
      echo end; exec sleep 86400
