# Moves with the sizes of state of the paper on migration, and a drain. ./hack/paper measures both.
#
# Tier: long
# Areas: migration
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
require_criu

# While there is a file "hold", a save does not end.
mkdir bin
cat >bin/criu <<END
#!/bin/sh
[ -e $PWD/hold ] && [ "\${CRIU_CONFIG_FILE##*/}" = settings ] || exec $CRIU_CACHE/criu "\$@"
$CRIU_CACHE/criu "\$@" || exit
while [ -e $PWD/hold ] && [ -e "\${CRIU_CONFIG_FILE%/*}/pages-1.img" ]; do sleep 0.05; done
END
chmod +x bin/criu
PATH=$PWD/bin:$PATH
moving_begin 2

# move_once POD MODE
move_once() {
    move "pod/$1" --mode "$2"
    wait_for 60 life "$1"
    check_counts "$1"
    nk 1 delete pod "$1"
    : >witnessed
}

echo "memory and volumes are at the target before the save has ended"
arrived() { [ -n "$(find node2/pods/*/move/memory -name pages-1.img -size +14M)" ] && ls node2/pods/*/volumes/*/v/counts; }
counter_start small 15
touch hold
move_once small memory &
mover=$!
wait_for 60 arrived
check_no_match ': Saved$' node1.log
rm hold
wait $mover

counter_start large 96
move_once large memory
counter_start files 0
nk 1 exec files -- sh -c '{ head -c 71100000 /dev/urandom; yes | head -c 71100000; } >/tmp/state'
move_once files files

pods=4 # one has to wait for its turn
lives() { for i in $(seq "$pods"); do life "pod$i"; done; }
for i in $(seq "$pods"); do counter_start "pod$i" 15 '.metadata.annotations["katena.io/move"] = "Memory"'; done
born=$(lives)
nk 1 drain node1 --force --delete-emptydir-data --timeout 600s
wait_equal 60 "$born" lives
check_equal "$(nk 1 get pods --field-selector spec.nodeName=node2 -o name | wc -l)" "$pods"
