# A hundred clusters anchor one office, which then rewrites its history with its own keys.
#
# Tier: manual
# Areas: links
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
SHOPS=${SHOPS:-100}
. "$ROOT/e2e/tests/links/long/link-shops.sh"
report <figures
mk 1 patch clusterlink shop-2 --type=merge -p '{"spec": {"anchorInterval": "1s"}}'
mk 2 patch clusterlink office --type=merge -p '{"spec": {"anchorInterval": "1s"}}'
disks_save 1
put 1 prices 3
wait_for 60 anchored_from 2 office "$(height 1)"
disks_roll_back 1
put 1 prices forged
mkatena 1 chain verify
check_fails "the history was rewritten" mkatena 1 chain verify --anchors shop-2
echo "  after a rewrite that chain verify accepts: $(mkatena 1 chain verify --anchors shop-2)" | report
