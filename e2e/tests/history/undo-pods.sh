# katena undo replaces the pods that keep a mistake. long/undo-mistakes has all mistakes.
#
# Tier: ci
# Areas: history
. "$ROOT/e2e/lib/mistakes.sh"
RANDOM=1
install StatefulSet
try image pods
try config pods
