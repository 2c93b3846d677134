# Objects whose lists and strings are very long leave the node's memory within a bound. These are the same objects each time;
# long/fill draws new ones.
#
# Tier: full
# Areas: api
. "$ROOT/e2e/lib/fill.sh"
SEED=${SEED:-1} fill 4 700000
