# What runs in the box of box.sh. Each pod notes its starts and ends in /notes of the host.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: image}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
parameters: {sizeLimit: Always}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shop}
spec: {storageClassName: image, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
# It takes its time to close its books, and tells at its start what they say.
apiVersion: v1
kind: Pod
metadata: {name: shop}
spec:
  volumes:
  - {name: notes, hostPath: {path: /notes}}
  - {name: books, persistentVolumeClaim: {claimName: shop}}
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts: [{name: notes, mountPath: /notes}, {name: books, mountPath: /books}]
    lifecycle: {preStop: {exec: {command: [sh, -c, 'echo hook >>/notes/ends']}}}
    command:
    - sh
    - -c
    - |
      trap 'sleep 3; echo closed >/books/state; echo shop >>/notes/ends; exit' TERM
      echo shop $(cat /books/state) >>/notes/starts
      sleep 86400 & wait
---
# It has to be killed, for which systemd would wait until its timeout.
apiVersion: v1
kind: Pod
metadata: {name: deaf}
spec:
  terminationGracePeriodSeconds: 5
  volumes: [{name: notes, hostPath: {path: /notes}}]
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts: [{name: notes, mountPath: /notes}]
    command: [sh, -c, 'echo deaf >>/notes/starts; exec sleep 86400']
