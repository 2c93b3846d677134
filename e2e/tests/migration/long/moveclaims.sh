# A pod moves with a volume that both nodes reach, and with a kept one, which follows it. No count is lost.
#
# Tier: long
# Areas: migration, volumes
# Tools: criu, nfs
# Variants: agent
. "$ROOT/e2e/lib/moving.sh"
moving_begin 2
claim() { # NAME CLASS MODE
    echo "---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
 spec: {storageClassName: '$2', accessModes: [$3], resources: {requests: {storage: 1Gi}}}}"
}
sleeper() { # NAME CLAIM
    nk 1 run "$1" --image katena.local/counter:1 --command --overrides '{"spec": {"terminationGracePeriodSeconds": 1,
        "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "'"$2"'"}}]}}' -- sleep 3000
    nk 1 wait --for=condition=Ready "pod/$1" --timeout 120s
}
kept_at() { nk "$1" get pv -o 'jsonpath={.items[?(@.spec.claimRef.name=="own")].spec.nodeAffinity..values[0]}'; }
mkdir shared
echo both >shared/word
nk 1 cordon node2
nk 1 create -f - <<EOF
$(claim own kept ReadWriteOnce; claim shared '' ReadWriteMany; claim plain local-path ReadWriteOnce)
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: shared}, spec: {accessModes: [ReadWriteMany], capacity: {storage: 1Gi},
 local: {path: $PWD/shared}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: shelf, operator: Exists}]}]}}}}
EOF
nk 1 label node node1 shelf=yes
counter_start one 1 'del(.spec.nodeName) | .metadata.annotations["katena.io/move"] = "Auto"
    | .spec.volumes = [{name: "v", persistentVolumeClaim: {claimName: "own"}}, {name: "s", persistentVolumeClaim: {claimName: "shared"}}]
    | .spec.containers[0].volumeMounts += [{name: "s", mountPath: "/shared"}]'
sleeper tied plain
sleeper second own
nk 1 uncordon node2
wait_equal 60 2 nodes_open

check_fails "tied to its node by the claim plain" move pod/tied --dry-run
check_fails "a claim or NFS cannot be migrated" move pod/one --mode memory
check_fails "pod second also uses the claim own" move pod/one
nk 1 delete pod tied second
check_fails "PersistentVolume's node affinity" move pod/one
nk 1 label node node2 shelf=yes

wait_for 60 nk 1 exec one -- sh -c "echo late >/volume/word"
check_contains "$(move pod/one)" "one moved from node1 to node2 in mode Files"
check_equal "$(kept_at 1)" node2
wait_for 60 life one

echo "a drain ends when the volume has left, too"
nk 1 drain node2 --force --timeout 120s
check_equal "$(kept_at 1)" node1
wait_equal 60 $'late\nboth' nk 1 exec one -- cat /volume/word /shared/word
check_counts one

echo "both nodes are killed while the pod waits for its volume"
nk 1 uncordon node2
kill_both() { net_end 2 KILL && kill_source 1 && net_node_start 2; }
move_despite kill_both Files Here
wait_equal 60 node2 kept_at 1
wait_equal 60 "" find node1/storage -name counts

[ "$E2E_ROLE" = server ] || return 0 # an agent cannot be back before its server
echo "the source has let go, and is back before the target, which no object shows to have been away"
starts() { grep -cE "(server|agent): ready" "node$1.log"; }
restart_in_turn() {
    local before
    before=$(starts "$1")
    wait_for 60 grep -qE "move default/m$MOVES: Clearing" "node$1.log"
    net_end "$2" KILL
    wait_for 60 grep -qE "move default/m$MOVES: Away" "node$1.log"
    kill_source "$1"
    wait_equal 60 $((before + 1)) starts "$1"
    net_node_start "$2"
}
move_despite restart_in_turn Files Here
wait_equal 60 node1 kept_at 1
