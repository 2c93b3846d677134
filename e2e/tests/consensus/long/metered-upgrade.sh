# In a cluster made by 0.8.0, a marked link is metered while both of its ends run a later release. Backups keep the limit.
#
# Tier: release
# Areas: consensus, install
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
. "$ROOT/hack/lib/release.sh"
old=$(release_build "$RELEASE_EIGHTH")
trap net_finish EXIT
net_begin 2
NET_PROGRAMS=([1]="$old" [2]="$old")
for i in 1 2; do net_node_start "$i"; done
wait_equal 60 2 net_acting 1
make_node 2
nk 1 label node node2 katena.io/metered=true

# restart I BINARY [OPTION...]
restart() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1" "${@:3}"
    wait_equal 90 2 net_acting 1
    write_maps 1 "step$((++step))" 1 3000
    wait_for 60 nk 2 get configmap "step$step-1"
}
step=0
alerts() { nk 1 get --raw '/metrics?troubles=true' | grep -F 'katena_troubles{reason="LinkNotMetered"}' | cut -d' ' -f2; }
restart 1 "$KATENA"
wait_equal 60 1 alerts
check_equal "$(peer_metric 1 metered 2)" 0
restart 2 "$KATENA"
wait_equal 60 0 alerts
wait_for 60 is_idle 1 2
restart 2 "$old"
check_equal "$(peer_metric 1 metered 2) $(peer_metric 1 faults 2) $(peer_metric 2 faults 1)" "0 0 0"

net_enter 2
"${ENTER[@]}" /usr/bin/python3 "$ROOT/e2e/fakes/s3.py" 19000 2>s3.log &
s3=$!
trap 'net_finish; kill "$s3"' EXIT
export no_proxy=127.0.0.1
cat >backup.yaml <<YAML
backup: s3://shops/ship
backup-key: none
backup-s3-endpoint: http://127.0.0.1:19000
backup-s3-access-key: ship
backup-s3-secret-key: opensesame
YAML
restart 2 "$KATENA" --config "$PWD/backup.yaml"
back_up() { in_net 2 "$KATENA" backup now --data-dir "$(net_dir 2)"; }
back_up
nk 2 annotate node node2 katena.io/bandwidth-limit=400k
# The bucket refuses some requests, which are then sent again. What the backup reads back has a limit of its own.
in_net 2 nft 'table ip uploads { chain out { type filter hook output priority 0; tcp dport 19000 counter; }; }'
uploaded() { in_net 2 nft -j list table ip uploads | jq '.. | .bytes? // empty'; }
sleep 1 # until a transfer reads the limit again
begin=$SECONDS before=$(uploaded)
write_maps 1 large 1 600000
back_up
[ $(($(uploaded) - before)) -ge 600000 ] || fail "the backup lacks the new data"
rate=$((($(uploaded) - before) / (SECONDS - begin + 1)))
echo "a backup at 50,000 bytes/s: $((SECONDS - begin)) s, $rate bytes/s"
[ "$rate" -le 60000 ] || fail "the backup was sent too fast"
