# Scale to zero: the time to the first answer, next to a pod's own start, and the memory that the sleep saves.
#
# Tier: manual
# Areas: sleep
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
. "$ROOT/e2e/lib/zero.sh"
trap net_finish EXIT
run_in_memory
net_begin 1
who_install "$(net_dir 1)"
net_node_start 1
k() { nk 1 "$@"; }
rounds=11 goal_ms=50 pause_s=10
median() { sort -n "$PAPER_DIR/$1" | sed -n "$((rounds / 2 + 1))p"; }
answer_ms() { fetch -o /dev/null -w '%{time_total}' "10.99.0.1:$1" | jq '. * 1000 | round'; }
quick='.spec.template.spec.containers[0].command[1] = "0"'
wait_for 60 k get serviceaccount default
service web web '.spec.type = "NodePort" | .spec.ports[0].nodePort = 30080' | k create -f -
workload web "$quick" | k create -f -

# From the moment a watch shows a new pod until it shows it ready.
start_ms() {
    local ready began
    workload bare "$quick"' | .spec.template + {apiVersion: "v1", kind: "Pod", metadata: {name: "bare"}}' | k create -f - >&2 &
    while read -r -t 120 ready <&4; do
        [[ $ready != ADDED* ]] || began=${EPOCHREALTIME/./}
        [[ -z ${began:-} || $ready != *True ]] || break
    done
    echo $(((${EPOCHREALTIME/./} - began) / 1000))
    k delete pod bare >&2
}
exec 4< <(k get pods --field-selector metadata.name=bare --watch --output-watch-events \
    -o 'jsonpath={.type} {.object.status.conditions[?(@.type=="Ready")].status}{"\n"}')
rm -f "$PAPER_DIR"/zero-*
for _ in $(seq $rounds); do
    falls_asleep deploy/web
    start_ms >>"$PAPER_DIR/zero-start"
    answer_ms 30080 >>"$PAPER_DIR/zero-wake"
done

# Of the pod's processes, with its sandbox and its shim.
memory_kib() { ps -eo rss=,comm= | awk '$2 ~ /^(who-server|pause|containerd-shim)/ {sum += $1} END {print sum + 0}'; }
awake_kib=$(memory_kib) used=0
for second in $(seq 0 $((3 * pause_s - 1))); do
    ((second % pause_s)) || answer_ms 30080 >/dev/null
    used=$((used + $(memory_kib)))
    sleep 1
done
falls_asleep deploy/web
asleep_kib=$(memory_kib) answered=$(hundred 10.99.0.1:30080)

k annotate deploy web katena.io/idle-mode=Memory
for _ in $(seq $rounds); do
    wait_equal 180 Asleep pods_of web '.status.containerStatuses[0].state.waiting.reason'
    answer_ms 30080 >>"$PAPER_DIR/zero-restore"
done
extra=$(($(median zero-wake) - $(median zero-start)))
report <<END
Scale to zero, medians of $rounds: the first answer takes $(median zero-wake) ms, a pod's own start $(median zero-start) ms
  within $goal_ms ms of the start: $([ $extra -le $goal_ms ] && echo met || echo MISSED)
  from a memory checkpoint: $(median zero-restore) ms
  of 100 connections during a wake-up, $answered are answered
  memory: $awake_kib KiB awake, $asleep_kib KiB asleep. With a request every $pause_s s and an idle time of 2 s:
  $((used / 1024)) MiB s instead of $((awake_kib * 3 * pause_s / 1024))
END
