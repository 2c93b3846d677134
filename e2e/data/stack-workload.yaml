# The workload of long/stack: limits, a quota, a volume, disk I/O, and traffic by name.
apiVersion: v1
kind: ResourceQuota
metadata: {name: shop}
spec:
  hard: {requests.cpu: "1", requests.memory: 1Gi, limits.cpu: "20", limits.memory: 2Gi}
---
apiVersion: v1
kind: LimitRange
metadata: {name: shop}
spec:
  limits:
  - type: Container
    default: {cpu: "2", memory: 64Mi}
    defaultRequest: {cpu: 10m, memory: 16Mi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
      - name: web
        image: katena.local/busybox:1
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe: {tcpSocket: {port: 80}}
        command:
        - sh
        - -c
        - |
          httpd -h /data
          while sleep 5; do
            dd if=/dev/zero of=/data/index.html bs=64k count=1 oflag=direct
            dd if=/data/index.html of=/dev/null bs=64k iflag=direct
            wget -q -O /dev/null http://web
            # The same name over TCP.
            printf '\0\54\0\1\1\0\0\1\0\0\0\0\0\0\3web\4shop\3svc\7cluster\5local\0\0\1\0\1' | nc -w 1 10.43.0.10 53 >/dev/null
          done
---
# Its pods have a cgroup of their own, and keep the scheduler and the kubelets busy.
apiVersion: batch/v1
kind: CronJob
metadata: {name: visitor}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: "2", memory: 64Mi}}
          containers:
          - name: visitor
            image: katena.local/busybox:1
            command: [sh, -c, "until wget -q -O /dev/null http://web; do sleep 1; done"]
