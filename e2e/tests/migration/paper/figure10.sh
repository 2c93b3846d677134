# Moves with the sizes of state of the paper on migration. Half of each state can be compressed.
#
# Tier: manual
# Areas: migration
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
pair_begin

for pod in small:15 large:96; do
    counter_start "${pod%:*}" "${pod#*:}"
    to_and_fro "${pod%:*}" Memory "${PAPER_MOVES:-15}"
    nk 1 delete pod "${pod%:*}"
    : >witnessed
done

counter_start files 0
sum=$(nk 1 exec files -- sh -c '{ head -c 71100000 /dev/urandom; yes | head -c 71100000; } >/tmp/state; md5sum /tmp/state')
to_and_fro files Files "${PAPER_MOVES:-15}"
wait_equal 60 "$sum" nk 1 exec files -- md5sum /tmp/state

python3 "$ROOT/e2e/clients/figure10.py" "$PAPER_DIR" | report
