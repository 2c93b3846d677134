# Nodes are removed until one is left, while they run and while they are off. Who was removed stays out; the others go on
# whatever it tells them, and the last one starts again with everything.
#
# Tier: ci
# Areas: consensus
trap members_finish EXIT
MEMBER_PORTS[2]=$((MEMBER_PORT + 2))
member_start 1
for i in 2 3; do member_join $i 1; done
mk 1 create configmap kept >/dev/null
ended() { ! member_running "$1"; }
# told I: node I starts with its old data, hears that it is no member, and ends.
told() {
    : >"$(member_log "$1")"
    member_spawn "$1"
    wait_for 30 ended "$1"
    check_contains "$(cat "$(member_log "$1")")" "was removed from the cluster"
}

# volume NAME NODE [COPIES [PATH]]: a bound volume on that node; with the state of its copies, a kept one.
volume() {
    jq -n --arg name "$1" --arg node "$2" --arg copies "${3:-}" --arg path "${4:-/nowhere}" '{apiVersion: "v1", kind: "PersistentVolume",
        metadata: {name: $name, annotations: (if $copies == "" then {} else
            {"pv.kubernetes.io/provisioned-by": "katena.io/kept", "katena.io/copies": $copies} end)},
        spec: {capacity: {storage: "1Gi"}, accessModes: ["ReadWriteOnce"], local: {path: $path},
            claimRef: {namespace: "default", name: $name}, nodeAffinity: {required: {nodeSelectorTerms:
                [{matchExpressions: [{key: "kubernetes.io/hostname", operator: "In", values: [$node]}]}]}}}}' |
        mk 1 create -f - >/dev/null
}

echo "3 to 2, while it is off"
member_end 3 TERM
volume local member-3
volume behind member-3 '{"on": {"member-1": {"id": "a", "number": 1}, "gone": {"id": "b", "number": 2}}}'
volume last gone '{"on": {"member-3": {"id": "a", "number": 1}}}'
volume copied member-2 '{"on": {"member-1": {"id": "a", "number": 1}, "member-3": {"id": "a", "number": 1}}}'
check_fails "the only copy of 3 volumes" mkatena 1 node remove member-3
check_fails "default/local (local): local volume" mkatena 1 node remove --force member-3
mkatena 1 node remove --allow-data-loss member-3 >/dev/null
member_end 2 TERM
# Node 1 has nobody but the removed one to talk to, twice for as long as that needs to believe it.
told 3
told 3
mk 1 create configmap alone >/dev/null
member_start 2

echo "the first one leaves, and comes back with a new key by the other, whose API has another port"
key() { jq -r '.peers[] | select(.name == "member-1") | .key' "$(member_dir 2)/node.json"; }
old=$(key)
mkatena 1 node rotate-keys >/dev/null
check_output_differs "$old" key

echo "2 to 1, while it runs"
copies='"on": {"member-1": {"id": "a", "number": 1}}'
volume pvc-held member-2 "{$copies}" /nowhere/pvc-held_default_held
check_fails "has not been handed over with a final copy" mkatena 1 node remove member-2
mk 1 annotate pv pvc-held --overwrite "katena.io/copies={$copies, \"last\": \"a\"}" >/dev/null
mkatena 1 node remove member-2 >/dev/null
wait_for 10 ended 2
sleep 4 # as long as node 1 would need to believe a refusal, with nobody calling in between
told 2
told 3
check_contains "$(cat "$(member_log 3)")" "move $(member_dir 3) away"
mk 1 create configmap last >/dev/null
member_end 1 TERM
member_start 1
mk 1 get configmap kept alone last >/dev/null

echo "one that was locked out of its own cluster starts again"
member_end 1 TERM
record=$(member_dir 1)/node.json
jq '.removed = true' "$record" >record.json
cat record.json >"$record"
member_start 1
mk 1 get configmap kept >/dev/null
check_equal "$(jq .removed "$record")" null
