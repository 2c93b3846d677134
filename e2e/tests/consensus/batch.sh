# The newest blocks are only in the block log. Commands that read the directory see them, and so does the next start.
#
# Tier: full
# Areas: consensus
trap members_finish EXIT
member_start 1
mk 1 create configmap newest
check_contains "$(mkatena 1 chain log)" newest
member_end 1 KILL
check_contains "$(mkatena 1 chain log)" newest
check_contains "$(mkatena 1 check --control-plane-only || true)" "MiB per day, estimated from the blocks"
member_start 1
mk 1 get configmap newest
