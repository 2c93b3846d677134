# Moves with the sizes of state of the paper on migration, and a drain. ./hack/paper measures both.
. "$ROOT/e2e/moving.sh"
has_criu || return 0
moving_begin 2

# move_once POD MODE
move_once() {
    move "pod/$1" --mode "$2"
    wait_for 60 life "$1"
    check_counts "$1"
    nk 1 delete pod "$1"
    : >witnessed
}

counter_start small 15
move_once small memory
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
