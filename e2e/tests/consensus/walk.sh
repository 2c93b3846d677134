# A client that goes from node to node can trust versions: of two the greater one is the newer state, and what all nodes
# end with is the newest, whatever it has seen where. Meanwhile nodes are cut off and killed, and have clocks that jump.
# long/walk does so for longer.
#
# Tier: full
# Areas: consensus, api
. "$ROOT/e2e/clients/history/walk.sh"
trap net_finish EXIT
walk_begin --pause 0.05
killed_alone 3
killed_going_over 2
ahead_alone 1 3
all_killed_alone
history_end
