# Pods that their node ends: kubectl shows why, and no depth of directories hides what they have written.
#
# Tier: full
# Areas: pods
# Variants: agent
wait_for 60 node_started
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
# pod NAME SPEC [CONTAINER]
pod() {
    k create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {nodeName: $node, terminationGracePeriodSeconds: 0,
        $2, containers: [{name: c, ${3:-image: absent, imagePullPolicy: Never}}]}}"
}
shown() { k get pod "$1" --no-headers | awk '{print $3}'; }
reason() { k get pod "$1" -o 'jsonpath={.status.reason}'; }
busybox='image: "katena.local/busybox:1"'
# 300 levels, with a path of 6 KB. The lower half is moved into the upper one, since the shell keeps to PATH_MAX.
# shellcheck disable=SC2016 # for the container's shell
bury='command: [sh, -c, "cd /tmp; p=$(seq -s / 1000000000000000001 1000000000000000150); mkdir -p a/$p b/$p;
    touch b/$p/f; exec 3>b/$p/f; mv b a/$p; head -c 8000000 /dev/zero >&3; sleep 1000"]'

pod misplaced 'nodeSelector: {site: elsewhere}'
pod greedy 'restartPolicy: Never' "$busybox, resources: {requests: {cpu: 1000}}"
pod late 'activeDeadlineSeconds: 3'
pod halfway "activeDeadlineSeconds: 10, initContainers: [{name: i, $busybox, command: ['true']}]"
pod volume 'volumes: [{name: v, emptyDir: {sizeLimit: 4Mi}}]' "$busybox, $bury, volumeMounts: [{name: v, mountPath: /tmp}]"
pod layer 'restartPolicy: Never' "$busybox, $bury, resources: {limits: {ephemeral-storage: 4Mi}}"

wait_equal 60 NodeAffinity shown misplaced
wait_equal 60 OutOfcpu shown greedy
wait_equal 60 DeadlineExceeded shown late
wait_equal 60 DeadlineExceeded reason halfway
[ "$(k get pod halfway -o 'jsonpath={.status.initContainerStatuses[0].state.terminated.exitCode}')" != 0 ] ||
    check_equal "$(shown halfway)" DeadlineExceeded
wait_equal 120 Evicted reason volume
if grep -q 'snapshotter = "overlayfs"' "$DATA_DIR/containerd/config.toml"; then wait_equal 120 Evicted reason layer; fi
check_equal "$(shown misplaced) $(shown greedy)" "NodeAffinity OutOfcpu"
