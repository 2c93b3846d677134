# A node behind a router and a satellite, 600 ms away in each direction. It joins and votes, its pod is reached, and
# it comes back after a crash. Nothing becomes irreversible without it.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 2
net_far 2 600
net_behind_router 2
for i in 1 2; do
    mkdir -p "$(net_dir "$i")/images"
    cp "$ROOT"/build/images/busybox*.tar "$(net_dir "$i")/images/"
done
NET_OPTIONS=()
net_node_start 1
there_and_back=$(in_net 2 curl -ksf --noproxy '*' -o /dev/null -w '%{time_connect}' https://10.99.0.1:6443/readyz)
[ "${there_and_back/./}" -ge 1200000 ] || fail "the link is too fast: $there_and_back s"

# told WHAT COMMAND...
told() {
    local TIMEFORMAT="$1: %1R s"
    time "${@:2}"
}
# write I NAME [QUERY]
write() {
    echo "{\"metadata\": {\"name\": \"$2\"}}" |
        nk_inside "$1" create --raw "/api/v1/namespaces/default/configmaps?${3:-}" -f - >/dev/null
}
# Who dials with the higher key waits one round trip more, so it has that: a seed, and its public key.
(umask 077 && mkdir "$(net_dir 2)/chain" && printf '%064X%s' 22186 FFFF9E0811E6BBB63125C4356D1A06467A5A6D972787CA19F05CE1A4D2AE4B96 |
    basenc --base16 -d >"$(net_dir 2)/chain/node.key")
net_spawn 2 --bind-address 0.0.0.0 --join https://10.99.0.1:6443 --token "$("$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
told "joining" wait_equal 180 2 net_acting 1
for i in 1 2; do net_who_pod "pod$i" "$i"; done | nk 1 create -f -
for i in 1 2; do
    told "a write at node $i" write "$i" "quick-$i"
    told "an irreversible one" write "$i" "sure-$i" "commit=irreversible&commitTimeout=2m"
    nk_inside $((3 - i)) get configmap "quick-$i" "sure-$i"
done

nk 1 wait --for=condition=Ready pod --all --timeout=180s
address() { nk 1 get pod "$1" -o 'jsonpath={.status.podIP}'; }
told "logs" wait_equal 60 "pod2 serves" nk 1 logs pod2
fetch() { nk 1 exec pod2 -- timeout 30 wget -qO- "http://$(address pod1)/cgi-bin/who"; }
told "exec, and a page from the other pod" wait_equal 120 "$(address pod2)" fetch

net_end 2 KILL
write 1 meanwhile
net_spawn 2 --bind-address 0.0.0.0
told "catching up" wait_for 180 nk_inside 2 get configmap meanwhile
write 2 back "commit=irreversible&commitTimeout=2m"
wait_equal 120 "$(address pod2)" fetch
check_equal "$(nk 1 get pod pod2 -o 'jsonpath={.status.containerStatuses[0].restartCount}')" 0
