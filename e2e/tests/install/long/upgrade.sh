# A cluster of the first release is upgraded node by node, goes back, and is upgraded for good, each time with a cut in the
# middle, while clients write at all nodes. No answered write is lost, and no container is started again.
#
# Tier: long
# Areas: install
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap 'rm -f writing; tail -n 5 ./*.log || true; net_finish' EXIT
# Nodes of the first release that are short of processor time fall behind with each other's votes, and answer no write for
# minutes. So they go before the machine's other work: within a session by nice, among sessions by one of their own.
# This program gets no such help.
built=$(release_build)
first_release=$TEST_DIR/first-release
printf '#!/usr/bin/env bash\nexec setsid nice -n -20 %q "$@"\n' "$built" >"$first_release"
chmod +x "$first_release"
NET_OPTIONS=()
net_begin 3
for i in 1 2 3; do
    NET_PROGRAMS[i]=$first_release
    net_node_prepare "$i"
    net_node_start "$i"
done
wait_equal 120 3 net_acting 1
for i in 1 2 3; do
    wait_for 120 nk 1 wait "node/node$i" --for=condition=Ready
    nk 1 run "on-$i" --image=katena.local/nginx:1 --overrides "{\"spec\": {\"nodeName\": \"node$i\"}}"
done
nk 1 wait pods --all --for=condition=Ready --timeout=180s
containers() {
    nk 1 get pods -o json | jq -c '[.items[].status.containerStatuses[] | [.containerID, .restartCount, (.state | keys)]]'
}
before=$(containers)

# write NODE: notes what was answered.
write() {
    local n=0
    while [ -e writing ]; do
        n=$((n + 1))
        nk "$1" create configmap "w-$1-$n" -o name --request-timeout 30s >>"answered-$1" 2>>"refused-$1.log" || sleep 0.2
    done
}
has_answered() { [ "$(wc -l <"answered-$1")" -ge "$2" ]; }
all_answer() {
    local i
    for i in 1 2 3; do wait_for 120 has_answered "$i" $(($(wc -l <"answered-$i") + 3)); done
}
# replace NODE PROGRAM
replace() {
    echo "  node $1"
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1"
    all_answer
}
# roll PROGRAM NODE NODE NODE: the second one is replaced while the third is cut off.
roll() {
    replace "$2" "$1"
    net_cut "$2 $3" "$4"
    replace "$3" "$1"
    net_heal
    replace "$4" "$1"
}

touch writing answered-{1,2,3}
writers=()
for i in 1 2 3; do
    write "$i" &
    writers+=($!)
done
echo "forth"
roll "$KATENA" 1 2 3
echo "back"
roll "$first_release" 2 3 1
echo "for good"
roll "$KATENA" 3 1 2
wait_for 120 "$KATENA" upgrade finish --data-dir "$(net_dir 1)"
all_answer
rm writing
wait "${writers[@]}"

lost() { comm -23 <(sort answered-*) <(nk "$1" get configmaps -o name | sort); }
for i in 1 2 3; do
    wait_equal 120 "" lost "$i"
    wait_for 60 nk "$i" logs "on-$i"
    "$KATENA" chain verify --data-dir "$(net_dir "$i")"
done
check_equal "$(containers)" "$before"
