# With stock timers, a node whose ledger is stuck aborts, and a node with a stalled disk or without a quorum does not.
#
# Tier: long
# Areas: node, consensus
. "$ROOT/e2e/lib/watchdog.sh"
finish() {
    fsfreeze --unfreeze "$(member_dir 2)" 2>/dev/null || true
    watchdog_finish
    umount "$(member_dir 2)"
}
trap finish EXIT
expect_crashes
truncate --size 512M disk
mkfs.ext4 -q disk
mkdir "$(member_dir 2)"
mount -o loop disk "$(member_dir 2)"
member_start 2
NOTIFY_SOCKET='' member_start 1
NOTIFY_SOCKET='' member_start 3
NOTIFY_SOCKET='' member_join 4 3
member_end 4 KILL
mk 1 create configmap before

fsfreeze --freeze "$(member_dir 2)"
mk 2 create configmap stalled --request-timeout 1s || true

# A debugger stops the ledger's thread. A write needs that thread only if it arrives during another one.
stuck=$(member_pid 1)
thread=$(ps -L -o tid=,comm= -p "$stuck" | awk '$2 == "ledger" { print $1 }')
python3 -c '
import ctypes, os, sys
SEIZE, INTERRUPT, ALL_CHILDREN = 0x4206, 0x4207, 0x40000000
thread = int(sys.argv[1])
for request in SEIZE, INTERRUPT:
    assert ctypes.CDLL(None).ptrace(request, thread, 0, 0) == 0
print("stopped", flush=True)
while os.WIFSTOPPED(os.waitpid(thread, ALL_CHILDREN)[1]):
    pass' "$thread" >tracer &
wait_equal 30 stopped cat tracer
writes_hang() {
    local writers=()
    for _ in $(seq 8); do
        for _ in $(seq 30); do printf '%s\n' --- '{apiVersion: v1, kind: ConfigMap, metadata: {generateName: during-}}'; done |
            timeout 10 "$KUBECTL" --kubeconfig "$(member_dir 1)/kubeconfig" create --validate=false -f - &>/dev/null &
        writers+=($!)
    done
    wait "${writers[@]}" || true
    ! mk 1 create configmap "probe-$RANDOM" --request-timeout 10s
}
wait_for 120 writes_hang
aborted() { ! member_running 1; }
wait_for 300 aborted
check_contains "$(<"$(member_log 1)")" "the ledger has made no progress"

echo "the others have been in their state for longer, and go on"
fed=$(wc -l <notified)
is_fed() { [ "$(wc -l <notified)" -ge $((fed + 2)) ]; }
wait_for 90 is_fed
member_running 2
member_running 3
fsfreeze --unfreeze "$(member_dir 2)"
wait_for 60 mk 2 create configmap after
check_equal "$(uniq notified)" "$ARMED"
NOTIFY_SOCKET='' member_start 1
mk 1 get configmap before
