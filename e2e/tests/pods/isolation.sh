# What isolates a pod, as its containers see it.
#
# Tier: full
# Areas: pods
# shellcheck source=hack/lib/image.sh
. "$ROOT/hack/lib/image.sh"
import() {
    ctr -a "$DATA_DIR/containerd/containerd.sock" -n k8s.io images import "$1"
}

# Images with a user of their own.
mkdir layer rootfs
tar -xf "$ROOT/build/images/busybox.tar" -C layer
tar -xf layer/layer.tar -C rootfs
echo 'wheel:x:10:root' >>rootfs/etc/group
for user in 1000:2000 nobody; do
    IMAGE_USER=$user image_pack image.tar "katena.local/as-${user%:*}:1" rootfs /bin/sh
    import image.tar
done

# A group does not change the user.
container() {
    echo "    - {name: $1, image: 'katena.local/$2:1', imagePullPolicy: Never, command: [id], securityContext: {$3}}"
}
{
    printf 'apiVersion: v1\nkind: Pod\nmetadata: {name: users}\nspec:\n  restartPolicy: Never\n  containers:\n'
    container image as-1000 'runAsNonRoot: true'
    container group as-1000 'runAsNonRoot: true, runAsGroup: 3000'
    container user as-1000 'runAsNonRoot: true, runAsGroup: 3000, runAsUser: 5'
    container named as-nobody 'runAsGroup: 3000'
    container unsure as-nobody 'runAsNonRoot: true, runAsGroup: 3000'
    container root busybox 'runAsNonRoot: true, runAsGroup: 3000'
} | k apply -f -
wait_equal 30 "uid=1000 gid=2000 groups=2000" k logs users -c image
wait_equal 30 "uid=1000 gid=3000 groups=3000" k logs users -c group
wait_equal 30 "uid=5 gid=3000 groups=3000" k logs users -c user
wait_equal 30 "uid=65534(nobody) gid=3000 groups=3000" k logs users -c named
waits() {
    k get pod "$1" -o "jsonpath={.status.containerStatuses[?(@.name==\"$2\")].state.waiting.message}"
}
wait_for 30 sh -c "$KUBECTL -n $NS get pod users -o yaml | grep -q 'image will run as root'"
check_contains "$(waits users root)" "container has runAsNonRoot and image will run as root"
wait_for 30 sh -c "$KUBECTL -n $NS get pod users -o yaml | grep -q 'image has non-numeric user'"
check_contains "$(waits users unsure)" "container has runAsNonRoot and image has non-numeric user (nobody), cannot verify user is non-root"
k delete pod users --force --grace-period=0

# What a pod says of its resolver, hosts and variables is added to what the node has. A profile of seccomp is a file.
mkdir -p "$DATA_DIR/seccomp/own"
echo '{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]}' \
    >"$DATA_DIR/seccomp/own/no-mkdir.json"
k create configmap vars --from-literal=1-a=digit
cat >pod.yaml <<Y
apiVersion: v1
kind: Pod
metadata: {name: mixed}
spec:
  securityContext: {runAsUser: 1000, fsGroup: 2000, seccompProfile: {type: Localhost, localhostProfile: own/no-mkdir.json}}
  dnsConfig: {options: [{name: ndots, value: "2"}]}
  subdomain: parts
  setHostnameAsFQDN: true
  containers:
    - name: main
      image: katena.local/busybox:1
      command: [sh, -c, 'trap "echo bye >/shared/end; exit" TERM; while :; do sleep 0.1; done']
      envFrom: [{configMapRef: {name: vars}}]
      volumeMounts: [{name: shared, mountPath: /shared}]
    - {name: other, image: "katena.local/busybox:1", command: [sleep, "300"], securityContext: {runAsUser: 1337}}
  volumes: [{name: shared, hostPath: {path: $PWD/shared, type: DirectoryOrCreate}}]
---
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  hostNetwork: true
  hostAliases: [{ip: 192.0.2.99, hostnames: [printer]}]
  containers: [{name: main, image: "katena.local/busybox:1", command: [sleep, "300"]}]
Y
mkdir -m 777 shared && chmod 777 shared
k apply -f pod.yaml
k wait --for=condition=Ready pod/mixed pod/host --timeout=60s
servers=$(grep ^nameserver /etc/resolv.conf)
check_equal "$(k exec mixed -c main -- grep nameserver /etc/resolv.conf)" "nameserver 10.143.0.10"
check_equal "$(k exec host -- grep nameserver /etc/resolv.conf)" "$servers"
check_contains "$(k exec mixed -c main -- cat /etc/resolv.conf)" "options ndots:2"
check_contains "$(k exec mixed -c main -- env)" "1-a=digit"
check_equal "$(k exec mixed -c main -- hostname)" "mixed.parts.$NS.svc.cluster.local"
check_contains "$(k exec mixed -c main -- cat /etc/hosts)" "mixed.parts.$NS.svc.cluster.local	mixed"
check_fails "Operation not permitted" k exec mixed -c main -- mkdir /tmp/x
token=/var/run/secrets/kubernetes.io/serviceaccount/token
check_contains "$(k exec mixed -c main -- ls -lnL $token)" "-rw-r-----    1 0        2000"
check_contains "$(k exec mixed -c other -- cat $token)" "."
check_contains "$(k exec host -- cat /etc/hosts)" "192.0.2.99	printer"
check_contains "$(k exec host -- cat /etc/hosts)" "localhost"

# The processes of a pod can be looked into with all rights; and it can end by itself however much of a hurry there is.
k debug host --image=katena.local/busybox:1 --profile=sysadmin --container=look --target=main -- sh -c 'grep CapEff /proc/self/status; sleep 300'
wait_equal 30 "$(grep CapEff /proc/self/status)" k logs host -c look
k delete pod mixed host --force --grace-period=0
wait_equal 20 bye cat shared/end

# What no node can do stays with the scheduler, and says so. What a node is given and cannot do is not started weaker;
# its controller makes no other for it.
pod() {
    printf 'apiVersion: v1\nkind: Pod\nmetadata: {name: %s}\nspec: {%s, containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "300"]}]}\n' "$@"
}
{
    pod strict 'securityContext: {supplementalGroupsPolicy: Strict}'
    echo ---
    pod labelled 'securityContext: {seLinuxOptions: {type: web_t}}'
    echo ---
    pod levelled 'securityContext: {seLinuxOptions: {level: "s0:c1"}}'
} | k apply -f -
check_fails 'pods "none" is forbidden: pod rejected: RuntimeClass "nope" not found' k apply -f <(pod none 'runtimeClassName: nope')
scheduled() {
    k get pod "$1" -o 'jsonpath={.status.phase} {.status.conditions[?(@.type=="PodScheduled")].message}'
}
wait_for 10 sh -c "$KUBECTL -n $NS get pod strict labelled -o yaml | grep -q 'support SELinux'"
check_contains "$(scheduled labelled)" "Pending 0/1 nodes are available: 1 node(s) didn't support SELinux."
wait_equal 60 levelled k get events --field-selector reason=SELinuxLevelNotApplied -o 'jsonpath={.items[0].involvedObject.name}'
wait_contains 30 "didn't support the supplementalGroupsPolicy Strict" k events --for pod/strict
cat <<Y | k apply -f -
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: bound}
spec:
  selector: {matchLabels: {app: bound}}
  template:
    metadata: {labels: {app: bound}}
    spec:
      nodeName: $(k get nodes -o name | cut -d/ -f2)
      securityContext: {sysctls: [{name: kernel.msgmax, value: "65536"}]}
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "300"]}]
Y
wait_for 10 sh -c "$KUBECTL -n $NS get pods -l app=bound | grep -q SysctlForbidden"
wait_contains 30 "The pod is not started, since its node does not support sysctls that are unsafe" k get events
check_equal "$(k get pods -l app=bound -o 'jsonpath={.items[*].status.phase}')" Pending

# Limits of a pod as a whole hold for all of its containers together.
k apply -f <(pod whole 'securityContext: {sysctls: [{name: net/ipv4/ip_unprivileged_port_start, value: "80"}]}, resources: {limits: {memory: 32Mi, cpu: 500m}}')
k wait --for=condition=Ready pod/whole --timeout=60s
check_equal "$(k exec whole -- cat /proc/sys/net/ipv4/ip_unprivileged_port_start)" 80
group=$(k exec whole -- grep -E ':memory:|^0::' /proc/self/cgroup | head -1 | cut -d: -f3)
check_contains "$group" "/katena/pod$(k get pod whole -o 'jsonpath={.metadata.uid}')/"
limit=$(cat /sys/fs/cgroup/memory"${group%/*}"/memory.limit_in_bytes 2>/dev/null || cat /sys/fs/cgroup"${group%/*}"/memory.max)
check_equal "$limit" $((32 << 20))
k delete replicaset bound
k delete pod strict labelled whole --grace-period=1
wait_for 10 sh -c "! ls -d /sys/fs/cgroup/*${group%/*} /sys/fs/cgroup${group%/*}"
