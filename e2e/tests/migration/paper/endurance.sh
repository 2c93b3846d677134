# One program is moved a thousand times, and loses or doubles no count. No move may fail.
#
# Tier: manual
# Areas: migration
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
pair_begin
moves=${PAPER_MOVES:-1000}

# What a move might leave behind.
holdings() {
    local proc
    proc=/proc/$(pgrep -P "$(net_pid 1)" -x katena-kubelet)
    echo "$(awk '/^RssAnon/ {mib = $2 / 1024} /^Threads/ {printf "%d MiB, %d threads", mib, $2}' "$proc/status")," \
        "$(find "$proc/fd" -type l | wc -l) open files, $(grep -c "$(net_dir 1)" "$proc/mounts") mounts"
}

counter_start endurance 15
before=$(holdings) began=$(now_ms)
to_and_fro endurance Memory "$moves"
took=$(($(now_ms) - began))
wait_equal 60 1 sh -c 'ls -d node?/pods/* | wc -l'
report <<END
$moves moves in a row of a pod of 15 MiB, one every $((took / moves)) ms
  none has failed; of $(nk 1 exec endurance -- tail -1 /volume/counts) counts none is lost or doubled
  no answer for $(jq -rs 'map(.silentMillis) | sort | "\(.[length / 2 | floor]) ms in the median, \(last) at most"' "$PAPER_DIR/endurance.jsonl")
  the first node before: $before
  and after:             $(holdings)
END
