# What else a pod may have that moves, and who is refused.
#
# Tier: long
# Areas: migration
# Tools: criu
# Variants: agent
. "$ROOT/e2e/lib/moving.sh"
require_criu
moving_begin 2
in_pod() { nk 1 exec one -c counter -- sh -c "$1"; }

echo "an init container, a sidecar, a Secret, probes, limits, no capabilities, a NetworkPolicy"
nk 1 create secret generic word --from-literal=WORD=sesame
nk 1 create -f - <<<'{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"}, "spec": {"podSelector": {}}}'
# shellcheck disable=SC2016 # jq's
counter_start one 4 '.spec.containers[0] as $c | .spec.terminationGracePeriodSeconds = 2
    | .spec.initContainers = [$c + {name: "init", command: ["sh", "-c", "echo ran >>/volume/init"]},
        $c + {name: "side", restartPolicy: "Always", command: ["sh", "-c", "rm /bin/vi; while echo tick; do sleep 1; done"]}]
    | .spec.containers[0] += {envFrom: [{secretRef: {name: "word"}}], resources: {limits: {memory: "64Mi"}},
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, timeoutSeconds: 30},
        securityContext: {allowPrivilegeEscalation: false,
            capabilities: {drop: ["ALL"]}, seccompProfile: {type: "RuntimeDefault"}}}'
born=$(life one)
in_pod 'echo shared >/dev/shm/note'
in_net 1 bash -c "exec 3<>/dev/tcp/$(pod_field one .status.podIP)/8080; touch connected; cat <&3; touch closed" &
wait_for 60 test -e connected
check_fails "the pod has open connections" move pod/one --connections refuse
check_contains "$(move pod/one --mode memory)" " closed"
wait_for 60 test -e closed
wait_equal 60 "$born" life one
check_equal "$(in_pod 'env | grep WORD; cat /dev/shm/note /volume/init; hostname' | xargs)" "WORD=sesame shared ran one"
check_equal "$(in_pod 'cat /sys/fs/cgroup/memory.max || cat /sys/fs/cgroup/memory/memory.limit_in_bytes' 2>/dev/null)" $((64 << 20))
check_fails "No such file" nk 1 exec one -c side -- ls /bin/vi
wait_equal 60 tick nk 1 logs one -c side --tail 1
check_fails "connected 0" in_net 1 curl -s --noproxy "*" -m 2 -w "connected %{num_connects}" "http://$(pod_field one .status.podIP):8080"

move pod/one --mode memory
move pod/one --mode memory

echo "a layer that cannot be packed is found before the pod is stopped"
in_pod "mkdir -p /tmp/deep$(printf '/d%.0s' {1..260})"
check_fails "nested directories" move pod/one --mode files
wait_equal 60 "$born" life one
in_pod 'rm -r /tmp/deep'

echo "what CRIU cannot save goes on where it is"
nk 1 exec one -c side -- sh -c 'uevent </dev/null >/dev/null 2>&1 &'
check_fails "CRIU" move pod/one --mode memory
wait_equal 60 "$born" life one

echo "nobody gains by a Move"
nk 1 create role mover --verb '*' --resource moves,pods/binding
nk 1 create rolebinding mover --role mover --user jo
check_fails "migrating pod one requires permission to delete it" nk 1 --as jo create -f - <<<'{"apiVersion": "katena.io/v1alpha1", "kind": "Move", "metadata": {"name": "m"}, "spec": {"pod": "one"}}'
check_fails "already assigned" nk 1 --as system:katena:moves create --raw /api/v1/namespaces/default/pods/one/binding -f - <<<'{"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "one"}, "target": {"name": "node1"}}'
nk 1 taint node node1 own=yes:NoSchedule
check_fails "has a taint" move pod/one --to node1
check_fails "has a taint" move pod/one
nk 1 taint node node1 own-

echo "a drain keeps to the budget"
nk 1 annotate pod one katena.io/move=Files
nk 1 create pdb one --selector app=one --min-available 1
wait_equal 60 1 nk 1 get pdb one -o 'jsonpath={.status.currentHealthy}'
nk 1 cordon node2
check_fails "disruption budget" nk 1 create --raw /api/v1/namespaces/default/pods/one/eviction -f - <<<'{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "one"}}'
nk 1 patch pdb one -p '{"spec": {"minAvailable": 0}}'
nk 1 drain node2 --force --delete-emptydir-data --timeout 120s
wait_equal 60 1 nk 1 get pdb one -o 'jsonpath={.status.disruptionsAllowed}'
check_counts one
check_equal "$(in_pod 'cat /volume/init; touch /volume/old')" ran

echo "mode restart takes nothing along"
nk 1 uncordon node2
wait_equal 60 2 nodes_open
move pod/one --mode restart
wait_equal 60 $'counts\ninit' in_pod 'ls /volume'
nk 1 delete pod one
wait_equal 60 "" find node1/pods node2/pods -mindepth 1

echo "another user's processes move, or the node says what it lacks"
counter_start two 1 '.spec.securityContext.runAsUser = 1000 | .spec.volumes += [{name: "t", emptyDir: {}}]
    | .spec.containers[0].volumeMounts += [{name: "t", mountPath: "/tmp"}]'
born=$(life two)
if prlimit --pid "$(pgrep -xu 1000 counter)" &>/dev/null; then
    move pod/two --mode memory
else
    check_fails "lacks CAP_SYS_RESOURCE" move pod/two --mode memory
fi
wait_equal 60 "$born" life two
