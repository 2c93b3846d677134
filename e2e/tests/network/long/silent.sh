# The test `silent` with the stock timers, and with a katena that stays dead for longer than a probe takes.
#
# Tier: long
# Areas: network
export SILENT_OPTIONS='' SILENT_PROBES=3
. "$ROOT/e2e/tests/network/silent.sh"
