# Two programs of katena in turns, for ./hack/bench --against.
#
# A round starts each of them on data of its own, lets it write and read, and ends it: first one, then the other, and
# the next round the other way round, so that a machine that drifts does so for both. What counts is the ratio within a
# round. All figures are costs: above 1, this tree has become worse.

# shellcheck disable=SC2154 # hack/bench has set what is used here

AGAINST_ROUNDS=20
AGAINST_FIGURES=("a write, us" "a read, us" "memory, anonymous KiB" "start to ready, ms" "a list, us")
AGAINST_WORSE=1.03

# against_program DIR: the katena of a checkout, which is built, or of a folder with a build.
against_program() {
    if [ -f "$1/katena" ] && [ -x "$1/katena" ]; then
        realpath "$1/katena"
    elif [ -x "$1/hack/build" ]; then
        [ -n "${SKIP_BUILD:-}" ] || "$1/hack/build" release --target katena >&2
        realpath "$1/build/katena"
    else
        die "$1 has neither a checkout of katena nor a build of it"
    fi
}

# The time at which the node said that it is ready; curl would see it some hundredths of a second later.
ready_ns() {
    local line
    until line=$(grep -m 1 ' server: ready' "$work/katena.log"); do sleep 0.01; done
    date -d "${line%% *}" +%s%N
}

# The time that one of so many operations a second takes.
each_us() {
    awk '{ printf "%.2f ", 1000000 / $1 }'
}

# against_turn SIDE PROGRAM: one line of figures.
against_turn() {
    program=$2
    data=$work/$1
    : >"$work/katena.log"
    start_katena --control-plane-only
    {
        katena_load katena-fill 4000 | each_us # more than the store keeps out of its index
        katena_load katena-get 8 0.3 | each_us
        printf '%s %s ' "$(anon_kib "$katena_pid")" "$(ratio $(($(ready_ns) - started_ns)) 1000000)"
        katena_load katena-list /api/v1/namespaces/bench/pods 21 2>/dev/null | awk '{ print $2 }'
    } >>"$work/$1.figures"
    stop_katena
}

# What the rounds need, and what a first start costs once.
against_prepare() {
    program=$2
    data=$work/$1
    start_katena --control-plane-only
    "$KUBECTL" create namespace bench >/dev/null
    make_one
    katena_load katena-pods 1000 >/dev/null
    stop_katena
}

against_print() {
    printf '%-24s %12s %12s %8s   %s\n' "$@"
}

# against_row FIGURE: the medians, that of the ratios, and where the true one lies 19 times out of 20: between the sixth
# and the fifteenth of twenty. False: it has become worse.
against_row() {
    local ratios ours theirs median
    middle() { sort -n | awk -v form="$1" '{ v[NR] = $1 } END { printf form, (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }
    ours=$(awk -v n=$(($1 + 1)) '{ print $n }' "$work/ours.figures" | middle %.1f)
    theirs=$(awk -v n=$(($1 + 1)) '{ print $n }' "$work/theirs.figures" | middle %.1f)
    mapfile -t ratios < <(paste "$work/ours.figures" "$work/theirs.figures" |
        awk -v n=$(($1 + 1)) '{ printf "%.3f\n", $n / $(n + NF / 2) }' | sort -n)
    median=$(printf '%s\n' "${ratios[@]}" | middle %.3f)
    against_print "${AGAINST_FIGURES[$1]}" "$ours" "$theirs" "$median" "${ratios[5]} to ${ratios[14]}"
    awk -v median="$median" -v low="${ratios[5]}" -v worse=$AGAINST_WORSE 'BEGIN { exit median > worse && low > 1 }'
}

# bench_against PROGRAM
bench_against() {
    local round figure worse=()
    against_prepare ours "$ROOT/build/katena"
    against_prepare theirs "$1"
    for round in $(seq $((AGAINST_ROUNDS / 2))); do
        against_turn ours "$ROOT/build/katena"
        against_turn theirs "$1"
        against_turn theirs "$1"
        against_turn ours "$ROOT/build/katena"
    done
    against_print "" "this tree" "the other" ratio spread
    for figure in "${!AGAINST_FIGURES[@]}"; do
        against_row "$figure" || worse+=("${AGAINST_FIGURES[$figure]}")
    done
    [ ${#worse[@]} = 0 ] || die "this tree has become worse: ${worse[*]}"
}
