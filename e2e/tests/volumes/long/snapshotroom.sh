# The room of a deleted snapshot is given back, once it is sure that the object is not only away for a merge.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/tests/volumes/snapshots.sh"
wait_equal 120 "" find "$DATA_DIR/blobs" -name 'snapshots-*'
