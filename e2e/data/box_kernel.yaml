# The pods of box_kernel.sh. They tell in /notes of the host what they get.
apiVersion: v1
kind: List
items:
- &class
  apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata: {name: ext4}
  provisioner: rancher.io/local-path
  volumeBindingMode: WaitForFirstConsumer
  allowVolumeExpansion: true
  parameters: {nodePath: /ext4/v}
- {<<: *class, metadata: {name: xfs}, parameters: {nodePath: /xfs/v}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: ext4}
  spec: {storageClassName: ext4, accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Mi}}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: xfs}
  spec: {storageClassName: xfs, accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Mi}}}
- apiVersion: v1
  kind: Pod
  metadata: {name: kernel}
  spec:
    restartPolicy: Never
    volumes:
    - &notes {name: notes, hostPath: {path: /notes}}
    - {name: pages, emptyDir: {medium: HugePages}}
    - {name: ext4, persistentVolumeClaim: {claimName: ext4}}
    - {name: xfs, persistentVolumeClaim: {claimName: xfs}}
    containers:
    - name: limited
      image: katena.local/nginx:1
      resources: {requests: {cpu: 10m}, limits: {cpu: 500m, memory: 64Mi, hugepages-2Mi: 4Mi}}
      volumeMounts:
      - &noted {name: notes, mountPath: /notes}
      - {name: pages, mountPath: /pages}
      - {name: ext4, mountPath: /ext4}
      - {name: xfs, mountPath: /xfs}
      command:
      - sh
      - -c
      - |
        trap exit TERM
        cd /sys/fs/cgroup
        fits() { true >$1/file; fallocate -l $2 $1/file && echo yes || echo no; }
        limits() { cat memory.max cpu.max hugetlb.2MB.max; }
        quotas() { for v in /ext4 /xfs; do echo $v: $(fits $v $1) $(fits $v $2); done; }
        dd if=/dev/zero of=/dev/shm/used bs=1M count=8
        dd if=/dev/zero of=/notes/written bs=64k count=1 oflag=direct
        { limits; echo pages: $(fits /pages 4M) $(fits /pages 6M); quotas 3M 5M; } >/notes/new
        mv /notes/new /notes/limited
        until grep -q ^100000 cpu.max && fallocate -l 5M /ext4/file && fallocate -l 5M /xfs/file; do sleep 2; done
        { limits; quotas 15M 17M; } >/notes/new
        mv /notes/new /notes/grown
        sleep 86400 & wait
    # The shell would go on, were only the greedy process killed.
    - name: greedy
      image: katena.local/nginx:1
      resources: {limits: {memory: 24Mi}}
      volumeMounts: [*noted]
      command: [sh, -c, 'cat /sys/fs/cgroup/hugetlb.2MB.max >/notes/g; mv /notes/g /notes/greedy; dd if=/dev/zero of=/dev/null bs=64M; sleep 86400']
- apiVersion: v1
  kind: Pod
  metadata: {name: shared}
  spec:
    resources: {limits: {cpu: 250m, memory: 32Mi, hugepages-2Mi: 2Mi}}
    volumes: [*notes]
    containers:
    - name: c
      image: katena.local/nginx:1
      volumeMounts: [*noted]
      command: [sh, -c, 'trap exit TERM; cat /sys/fs/cgroup/hugetlb.2MB.max >/notes/s; mv /notes/s /notes/shared; sleep 86400 & wait']
