# Nodes that reach each other never give out more than there is: of a node's devices, of a volume for one pod, of a quota.
# What both sides of a cut gave out stays, and nothing new comes until there is room. Pods of the first release count.
#
# Tier: full
# Areas: controllers
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
net_begin 2

# pod NODE NAME LIMITS VOLUMES: prints its phase and reason.
pod() {
    nk "$1" create --validate=false -o 'jsonpath={.status.phase}{.status.reason}{"\n"}' -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $2}
spec: {nodeName: rig, containers: [{name: c, image: none, resources: {limits: {$3}}}], volumes: [$4]}
YAML
}
gpu() { pod "$1" "gpu-$2" "example.com/gpu: 1" ""; }
disk() { pod "$1" "disk-$2" "" "{name: v, persistentVolumeClaim: {claimName: once}}"; }
secret() { nk "$1" create secret generic "s-$2"; }
# race COMMAND: at both nodes at once, twice; prints all answers.
race() {
    local n
    for n in 1 2 3 4; do "$1" $((n % 2 + 1)) "$n" 2>&1 & done | cat
}
count() { nk "$1" get "${@:2}" -o name | wc -l; }
used() { nk "$1" get quota few -o 'jsonpath={.status.used.secrets}'; }

NET_PROGRAMS[1]=$(release_build)
net_node_start 1
nk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "rig"},
    "status": {"allocatable": {"cpu": "1", "memory": "1Gi", "pods": "20", "example.com/gpu": "2"}}}'
wait_for 30 nk 1 get serviceaccount default
gpu 1 old
net_end 1 TERM
NET_PROGRAMS[1]=
for i in 1 2; do net_node_start "$i"; done
wait_equal 30 2 net_acting 1
wait_for 30 "$KATENA" upgrade finish --data-dir "$(net_dir 1)"
nk 1 create quota few --hard=secrets=1
nk 1 create -f - <<<'{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "once"},
    "spec": {"accessModes": ["ReadWriteOncePod"], "resources": {"requests": {"storage": "1Mi"}}}}'
wait_for 30 nk 2 get pvc once
for i in 1 2; do wait_equal 30 0 used "$i"; done

echo "one of four gets the last unit"
check_equal "$(race gpu | sort | uniq -c | xargs)" "3 FailedOutOfexample.com/gpu 1 Pending"
check_equal "$(race disk | grep -c Pending)" 1
check_equal "$(race secret | grep -c created)" 1
wait_equal 30 6 count 1 pods
wait_equal 30 1 used 1
nk 1 delete pods,secrets --field-selector metadata.name!=gpu-old --force
wait_equal 30 1 count 2 pods
for i in 1 2; do wait_equal 30 0 used "$i"; done

echo "in a cut each side gives it out"
net_cut 1 2
for i in 1 2; do
    check_equal "$(gpu "$i" "side-$i") $(disk "$i" "side-$i")" "Pending Pending"
    secret "$i" "side-$i"
done
net_heal
for i in 1 2; do
    wait_equal 60 5 count "$i" pods --field-selector status.phase=Pending
    wait_equal 30 2 used "$i"
done
check_fails 'ReadWriteOncePod of persistentvolumeclaims "once": requested: 1, used: 2, capacity: 1' disk 1 more
check_fails "exceeded quota" secret 1 more
nk 1 label pods --all still=writable
nk 1 delete pod gpu-side-1 --force
check_equal "$(gpu 1 more)" FailedOutOfexample.com/gpu
nk 1 delete pod gpu-old --force
check_equal "$(gpu 1 last)" Pending
"$KATENA" chain verify --data-dir "$(net_dir 2)"
