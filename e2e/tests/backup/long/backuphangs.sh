# The folder of the backup hangs, as on a NAS that is switched off: a FUSE mount that never answers.
#
# Tier: long
# Areas: backup
late() { mk 1 get node member-1 -o 'jsonpath={.status.conditions[?(@.type=="BackupLate")].status}'; }
starts() { grep -c "server: ready" "$(member_log 1)"; }
hang() {
    hung=$1
    python3 - "$hung" <<'PY' &
import ctypes, os, signal, sys
options = f"fd={os.open('/dev/fuse', os.O_RDWR)},rootmode=40000,user_id=0,group_id=0".encode()
assert ctypes.CDLL(None).mount(b"nas", sys.argv[1].encode(), b"fuse", 0, options) == 0
signal.pause()
PY
    nas=$!
    wait_for 30 grep -q "^nas $hung " /proc/mounts
}
nas_back() {
    kill "${nas:-}" 2>/dev/null || true
    umount -l "${hung:-}" 2>/dev/null || true
}
trap 'nas_back; members_finish' EXIT

mkdir -p nas/backup
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/nas/backup\nbackup-key: none\n' "$TEST_DIR" >"$KATENA_CONFIG"
member_start 1
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "member-1"}}'
wait_equal 60 False late

hang "$TEST_DIR/nas"

echo "the clock tells"
mk 1 create configmap meanwhile
wait_equal 120 True late

echo "a reload ends, and the commands answer"
kill -USR2 "$(member_pid 1)"
wait_equal 60 2 starts
check_fails "not respond" mkatena 1 backup status &
status=$!
check_fails "not respond" mkatena 1 backup now
wait "$status"
check_contains "$("$KATENA" check --data-dir "$(member_dir 1)" --control-plane-only || true)" "check its disk or file server"

echo "so do a stop and a start"
member_end 1 TERM
member_start 1
nas_back
wait_for 60 mkatena 1 backup now
wait_equal 120 False late
mkatena 1 backup verify

echo "what is to be copied hangs, so that no call fails"
mkdir -p "$(member_dir 1)/registries/mirror"
hang "$(member_dir 1)/registries/mirror"
member_end 1 TERM
member_start 1 --backup-data-every 1s
wait_equal 120 True late
check_contains "$(mk 1 get node member-1 -o json)" "has not finished in time"
member_end 1 TERM
