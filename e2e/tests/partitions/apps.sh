# Debian's nginx, Redis and PostgreSQL, workers of a queue and a CronJob on three nodes, under one fault of each kind.
#
# Tier: full
# Areas: partitions, pods
# Tools: postgres, redis
. "$ROOT/e2e/lib/apps.sh"
apps_begin "$KATENA"
fault_roll
fault_upgrade 1
fault_limit 2
fault_cut 2
fault_loss 3
fault_full 3
fault_clocks 2 # last: a node that started now would make a certificate that is too new for kubectl
wait_for 180 has_ticked
