# ../walk.sh for some ten minutes, with faults that are drawn.
#
# Tier: long
# Areas: consensus, api
. "$ROOT/e2e/clients/history/walk.sh"
trap net_finish EXIT
RANDOM=${SEED:=$RANDOM}
echo "seed $SEED"
walk_begin --pause 0.5
faults=(killed_alone killed_going_over ahead_alone all_killed_alone)
for _ in $(seq 40); do
    fault=${faults[RANDOM % 4]} node=$((RANDOM % 3 + 1))
    $fault $node $((RANDOM % 9))
done
history_end
