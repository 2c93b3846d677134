# What apps.sh runs. The master of Redis and the CronJob are on node1, PostgreSQL is on node2.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 3}}
  template:
    metadata: {labels: {app: web}}
    spec:
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor,
         labelSelector: {matchLabels: {app: web}}, matchLabelKeys: [pod-template-hash]}
      containers:
      - name: nginx
        image: katena.local/nginx:1
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 2, timeoutSeconds: 10}
        resources: {limits: {memory: 48Mi}}
        lifecycle: {preStop: {sleep: {seconds: 8}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, clusterIP: 10.43.0.80, ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: redis}, spec: {selector: {app: redis}, clusterIP: None}}
---
apiVersion: v1
kind: Service
metadata: {name: own-redis}
spec: {selector: {app: redis}, clusterIP: 10.43.0.81, internalTrafficPolicy: Local, ports: [{port: 6379}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-redis-0, annotations: {volume.kubernetes.io/selected-node: node1}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  replicas: 3
  serviceName: redis
  selector: {matchLabels: {app: redis}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}}]
  template:
    metadata: {labels: {app: redis}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: redis}}}]
      containers:
      - name: redis
        image: katena.local/redis:1
        command:
        - sh
        - -c
        - |
          [ $HOSTNAME = redis-0 ] || set -- --replicaof redis-0.redis 6379
          exec redis-server --dir /data --appendonly yes --protected-mode no --repl-diskless-sync-delay 0 \
            --repl-ping-replica-period 1 --repl-timeout 5 "$@"
        startupProbe: {tcpSocket: {port: 6379}, periodSeconds: 1, failureThreshold: 600}
        resources: {limits: {memory: 64Mi}}
        volumeMounts: [{name: data, mountPath: /data}]
---
{apiVersion: v1, kind: Service, metadata: {name: postgres}, spec: {selector: {app: postgres}, clusterIP: 10.43.0.82, ports: [{port: 5432}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres}
spec:
  selector: {matchLabels: {app: postgres}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 128Mi}}}}]
  template:
    metadata: {labels: {app: postgres}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node2}
      securityContext: {runAsUser: 65534}
      containers:
      - name: postgres
        image: katena.local/postgres:1
        command:
        - sh
        - -ec
        - |
          [ -e /data/pg ] || { initdb -k -N --wal-segsize 1 /data/pg; echo host all all all trust >>/data/pg/pg_hba.conf; }
          exec postgres -D /data/pg -k /tmp -h '*' -B 8MB
        startupProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, failureThreshold: 600}
        resources: {limits: {memory: 96Mi}}
        volumeMounts: [{name: data, mountPath: /data}]
---
# Workers of a queue, one on each node.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: worker}
spec:
  selector: {matchLabels: {app: worker}}
  updateStrategy: {rollingUpdate: {maxUnavailable: 2}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      containers:
      - name: worker
        image: katena.local/redis:1
        command:
        - sh
        - -c
        - trap exit TERM; while :; do timeout 10 redis-cli -h redis-0.redis blmove todo done left right 8 || sleep 1; done & wait
        resources: {limits: {memory: 48Mi}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: tick}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          nodeSelector: {kubernetes.io/hostname: node1}
          containers:
          - name: tick
            image: katena.local/redis:1
            command: [sh, -c, 'until timeout 10 redis-cli -e -h redis-0.redis sadd ticks ${HOSTNAME%-*}; do sleep 1; done']
