# kubectl drains a node of twenty pods, which all go on with their memory and files.
#
# Tier: manual
# Areas: migration
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
pair_begin
pods=20 goal_ms=30000

# lives NODE: what each program there has drawn at its start.
lives() {
    local name address life
    nk 1 get pods --field-selector "spec.nodeName=$1" -o json | jq -r '.items[] | "\(.metadata.name) \(.status.podIP)"' |
        while read -r name address; do
            life=$(timeout 5 bash -c "exec 3<>/dev/tcp/$address/8080 && echo >&3 && head -1 <&3") && echo "$name ${life% *}"
        done
}

for i in $(seq $pods); do counter_start "pod$i" 15 '.metadata.annotations["katena.io/move"] = "Memory"'; done
born=$(lives node1)
check_equal "$(wc -l <<<"$born")" $pods

began=$(now_ms)
nk 1 drain node1 --force --delete-emptydir-data --timeout 600s
wait_equal 60 "$born" lives node2
took=$(($(now_ms) - began))

wait_equal 60 $pods counters
for i in $(seq $pods); do
    # shellcheck disable=SC2016 # awk's
    wait_equal 60 "2 0" nk 1 exec "pod$i" -- awk 'FNR == 1 {files++} $1 != FNR {bad++} END {print files, bad + 0}' /tmp/counts /volume/counts
done
# shellcheck disable=SC2016 # awk's fields
check_no_output awk 'seen[$0]++' witnessed
report <<END
A drain of $pods pods of 15 MiB: all answer from the other node, with their state, after $took ms
  under $goal_ms: $([ $took -lt $goal_ms ] && echo met || echo MISSED)
  $(nk 1 get moves -o json | jq -r '[.items[].status.awayMillis] | sort |
    "\(length) Moves; a pod was away for \(.[length / 2 | floor]) ms in the median, \(last) at most"')
END
