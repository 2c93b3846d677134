# Locks during an upgrade from 0.7.0, and on both sides of a partition.
#
# Tier: release
# Areas: security, partitions
# Tools: katena-0.7.0
. "$ROOT/hack/lib/release.sh"
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/releases.sh"
. "$ROOT/e2e/lib/locks.sh"
trap net_finish EXIT
NET_PROGRAMS[3]=$(release_build "$RELEASE_SEVENTH")
net_begin 3
# A second server of this release would raise the feature level, so 0.7.0 joins before it.
for i in 1 3 2; do net_node_start "$i"; done
wait_equal 90 3 net_acting 1
at() { "$KATENA" "${@:2}" --kubeconfig "$(net_config "$1")"; }
for name in both late minority signed; do prices 1 $name | nk 3 apply -f -; done
nk 1 create namespace shop
prices 1 | nk 1 -n shop apply -f -
prices 1 unlocked | nk 1 -n shop apply -f -
nk 1 apply -f - <<<'{apiVersion: v1, kind: PersistentVolume, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /nonexistent}}}'
nk 1 -n shop apply -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], storageClassName: "", resources: {requests: {storage: 1Mi}}}}'
nk 1 -n shop wait pvc/data '--for=jsonpath={.status.phase}=Bound' --timeout=60s
check_fails "katena upgrade finish" at 1 lock cm/both --key ana
check_fails "katena upgrade finish" at 3 lock cm/both --key ana
net_end 3 TERM
NET_PROGRAMS[3]=$KATENA
net_node_start 3
wait_for 90 at 1 upgrade finish
for kind in endpoints endpointslices; do check_fails "cannot be locked" at 1 lock $kind/kubernetes --key ana; done
at 1 lock cm/both --key ana
at 1 lock cm/signed --key ana
wait_for 60 net_merged

net_cut "1 2" 3
wait_equal 60 1 net_acting 3
prices 2 both | at 1 apply --key ana -f -
prices 3 both | at 3 apply --key ana -f -
at 1 lock cm/late --key ana
prices 3 late | nk 3 apply -f -
nk 1 annotate cm/signed status.katena.io/seen=yes
prices 3 signed | at 3 apply --key ana -f -
at 1 lock -n shop cm/prices --key ana
nk 3 delete namespace shop
check_fails "does not bind other nodes yet" at 3 lock cm/minority --key ana
net_heal
wait_for 120 net_merged

lost() { nk 1 get conflicts -A -o json | jq -r '[.items[].object.name] | unique | join(" ")'; }
wait_equal 60 "both late shop" lost
at 1 chain conflicts
for i in 1 3; do
    check_equal "$(nk $i get cm both late minority signed -o 'jsonpath={.items[*].data.tea}')" "2 1 1 3"
    check_equal "$(at $i lock --list -o json | jq -r '[.items[].name] | sort | join(" ")')" "both late minority prices signed"
    check_equal "$(nk $i get namespace shop -o 'jsonpath={.status.phase}')" Active
    check_equal "$(nk $i -n shop get cm/unlocked pvc/data pv/data -o 'jsonpath={..tea} {..status.phase}{..deletionTimestamp}')" "1 Bound Bound"
done
at 1 chain verify
