# Moves in a row, with the sizes of state of the paper on migration, and a drain. ./hack/paper figure10 asks for more of
# both (MOVE_RUNS, MOVE_PODS), and for the times (MOVE_REPORT, a file).
. "$ROOT/e2e/moving.sh"
has_criu || return 0
moving_begin 2

report() { tee -a "${MOVE_REPORT:-/dev/null}"; }

# series POD MODE TITLE PAPER: to and fro. PAPER: its medians for save, transmit and resume, as JSON.
series() {
    local _
    for _ in $(seq "${MOVE_RUNS:-1}"); do
        move "pod/$1" --mode "$2" >/dev/null
        wait_for 60 life "$1"
    done
    check_counts "$1"
    nk 1 get moves --field-selector "spec.pod=$1" -o json | jq -r --arg title "$3" --argjson paper "$4" '
        def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2 | round;
        def deviation: (add / length) as $mean | map(pow(. - $mean; 2)) | add / length | sqrt | round;
        def row($name; times; $theirs): map(times // 0) | "  \($name)\t\(median)\t\(deviation)\t\($theirs // "-")";
        [.items[].status] | "\n\($title): \(length) moves, \(map(.bytes / 1e6) | median) MB sent", "  ms\tmedian\tdeviation\tpaper",
            row("save"; .savedMillis; $paper[0]), row("transmit"; .sentMillis; $paper[1]),
            row("resume"; .resumedMillis; $paper[2]), row("away"; .awayMillis; $paper | add)' | expand -t 12 | report
    nk 1 delete pod "$1"
    : >witnessed
}

counter_start small 15
series small memory "Memory, 15 MiB (the paper's CRIU, 15.2 MB)" '[2701, 79, 3259]'
counter_start large 96
series large memory "Memory, 100 MB" '[]'
counter_start files 0
nk 1 exec files -- sh -c '{ head -c 71100000 /dev/urandom; yes | head -c 71100000; } >/tmp/state'
series files files "Files, 142.2 MB (the paper's standard migration)" '[11231, 1624, 7414]'

pods=${MOVE_PODS:-3}
lives() { for i in $(seq "$pods"); do life "pod$i"; done; }
for i in $(seq "$pods"); do counter_start "pod$i" 15 '.metadata.annotations["katena.io/move"] = "Memory"'; done
born=$(lives)
began=$SECONDS
nk 1 drain node1 --force --delete-emptydir-data --timeout 600s
printf '\nA drain of %d pods of 15 MiB: %d s\n' "$pods" $((SECONDS - began)) | report
wait_equal 60 "$born" lives
check_equal "$(nk 1 get pods --field-selector spec.nodeName=node2 -o name | wc -l)" "$pods"
