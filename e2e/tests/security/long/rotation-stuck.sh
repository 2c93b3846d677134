# With a committee: who may request a rotation, one that cannot store its keys, and a member that returns by a snapshot.
#
# Tier: long
# Areas: security
. "$ROOT/e2e/lib/rotation.sh"
trap net_finish EXIT
gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
head -c 8 /dev/zero >ahead
printf '#!/bin/sh\nCLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' "$PWD"/{ahead,clock.so} "$KATENA" >run
chmod +x run
for i in 1 2 3 4 5; do NET_PROGRAMS[i]=$PWD/run; done
NET_OPTIONS+=(--retention 1s)
net_begin 5
rotation_cluster 5
on 1 upgrade finish
on 1 committee enable --size 3
voters() { nk 1 get --raw /katena/v1/status | jq .committee.voters; }
wait_equal 180 3 voters

echo "a removal needs its own permission"
echo '{"compromised": true, "nodes": ["node2"]}' >request.json
as_jane() { nk 1 --as jane create --raw '/katena/v1/nodes?action=rotate-ca' -f request.json; }
check_fails 'cannot post path "/katena/v1/nodes"' as_jane
nk 1 create clusterrole rotator --verb post --non-resource-url /katena/v1/nodes
nk 1 create clusterrolebinding rotator --clusterrole rotator --user jane
check_fails 'cannot delete path "/katena/v1/nodes/node2"' as_jane

echo "a node cannot store the keys"
alerts() { nk 1 get --raw '/metrics?troubles=true' | grep -F 'katena_troubles{reason="KeyRotationStuck"}' | cut -d' ' -f2; }
progress() { on 1 node list 2>&1; }
mkdir "$(net_dir 1)/pki/.staged-keys.json"
check_fails "continues by itself" on 1 certificate rotate-ca --timeout 0s
wait_contains 120 "being replaced: installing the new keys" progress
check_fails "being replaced" on 1 node rotate-keys
check_fails "another rotation" on 1 certificate rotate-ca --overlap 1h
wait_for 120 test -e "$(net_dir 2)/pki/peer-chain.crt"
wait_for 120 nk 2 create secret generic early --from-literal=value=readable
wait_equal 120 readable secret_value 1 early
check_equal "$(alerts)" 0
python3 -S -c 'import sys; open("ahead", "r+b").write((400_000_000).to_bytes(8, sys.byteorder))'
check_equal "$(alerts)" 1
wait_equal 120 5 net_acting 2
# After its restart, a node takes over by itself if it has a quorum before it is connected to node 1.
[ "$(generation 2)" = 1 ] || check_equal "$(on 2 certificate rotate-ca -o json | jq .generation)" 1
rmdir "$(net_dir 1)/pki/.staged-keys.json"
wait_equal 180 1 generation 1
check_equal "$(alerts)" 0

echo "a voter is stolen while a standby server is away"
wait_equal 120 5 net_acting 1
other_that_votes() { net_nodes 1 | jq -r "[.items[1:][] | select(.acting == $1)][0].name[4:]"; }
stolen=$(other_that_votes true)
away=$(other_that_votes false)
net_cut "$(echo 1 2 3 4 5 | tr -d "$away")"
wait_equal 120 1 net_acting "$away"
nk "$away" create configmap unseen
net_end "$away" KILL
net_end "$stolen" KILL
net_heal
on 1 node remove "node$stolen" --compromised
wait_equal 180 3 voters
head -c 600000 /dev/zero | tr '\0' x >filler
fill_until_pruned() {
    nk 1 create configmap "filler-$RANDOM" --from-file=filler
    [ "$(grep -l 'pruned segment' node?.log | wc -l)" -ge 3 ]
}
wait_for 120 fill_until_pruned
net_spawn "$away"
wait_equal 180 2 generation "$away"
grep -q "this node needs a snapshot" "node$away.log"
wait_contains 120 unseen nk 1 get conflicts
check_fails NotFound nk 1 get configmap unseen
check_equal "$(secret_value "$away" early)" readable

echo "a reset keeps the keys that the node could not store"
mkdir "$(net_dir "$away")/pki/.staged-keys.json"
on 1 certificate rotate-ca
nk 1 create secret generic last --from-literal=value=readable
wait_equal 120 readable secret_value "$away" last
net_end "$away" TERM
check_fails "cannot store the cluster's new keys" on "$away" server --cluster-reset
rmdir "$(net_dir "$away")/pki/.staged-keys.json"
on "$away" server --cluster-reset
net_node_start "$away"
check_equal "$(secret_value "$away" last)" readable
