apiVersion: v1
kind: Pod
metadata: {name: reader}
spec:
  terminationGracePeriodSeconds: 1
  volumes:
  - name: v
    iscsi:
      targetPortal: 127.0.0.1
      portals: ["127.0.0.2:3260", "127.0.0.1:1"]
      iqn: iqn.2026-01.test.katena:open
      lun: 1
      iscsiInterface: storage
      initiatorName: iqn.2026-01.test.katena:reader
      readOnly: true
  containers:
  - name: c
    image: katena.local/nginx:1
    volumeMounts: [{name: v, mountPath: /v}]
    command: [sh, -c, 'cat /v/text; awk ''$2 == "/v" {print $1, substr($4, 1, 2)}'' /proc/mounts; echo end; exec sleep 86400']
