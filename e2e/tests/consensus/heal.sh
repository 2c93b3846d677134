# A store that is damaged while its node is down is noticed at the start, set aside, and fetched anew from the others.
#
# Tier: full
# Areas: consensus
# Variants: tsan
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
nk 1 create namespace heal >/dev/null
for n in 1 2 3; do nk "$n" -n heal create configmap "first-$n" >/dev/null; done
wait_for 20 net_agree

echo "node 3's files are overwritten while it is down"
net_end 3 KILL
dd if=/dev/urandom of="$(net_dir 3)/chain/log-00000001.seg" bs=4096 seek=2 count=8 conv=notrunc status=none
dd if=/dev/urandom of="$(net_dir 3)/chain/data.mdb" bs=4096 seek=1 count=8 conv=notrunc status=none
nk 1 -n heal create configmap while-three-is-away >/dev/null
net_spawn 3
net_wait_ready 3
wait_for 20 net_agree
check_equal "$(nk 3 -n heal get configmap while-three-is-away -o name)" configmap/while-three-is-away
[ "$(ls -d "$(net_dir 3)"/chain.damaged-* | wc -l)" = 1 ] || fail "the damaged store was not set aside: $(ls "$(net_dir 3)")"
wait_for 60 sh -c "$KUBECTL --kubeconfig $(net_dir 3)/kubeconfig get --raw /katena/v1/ui/troubles | grep DiskForgets"
nk 3 -n heal create configmap after-healing >/dev/null

# LMDB has no checksums: what the disk gives back is compared with what the chain says.
echo "one letter of an object changes on node 2's disk"
nk 1 -n heal create configmap letters --from-literal=text=as-it-was-written >/dev/null
wait_for 20 net_agree
net_end 2 TERM # which writes the object to data.mdb
python3 - "$(net_dir 2)/chain/data.mdb" <<'PYTHON'
import sys
with open(sys.argv[1], "r+b") as file:
    old = file.read()
    new = old.replace(b"as-it-was-written", b"as-it-was-writteN")
    assert new != old, "the object is not there"
    file.seek(0)
    file.write(new)
PYTHON
net_spawn 2
net_wait_ready 2
wait_for 20 grep -q 'configmaps heal/letters does not match the chain' "$TEST_DIR/node2.log"
text() { nk 2 -n heal get configmap letters -o 'jsonpath={.data.text}'; }
wait_equal 20 as-it-was-written text
wait_for 20 net_agree

for i in 1 2 3; do "$KATENA" chain verify --data-dir "$(net_dir "$i")" >/dev/null || fail "the chain of node $i does not verify"; done
