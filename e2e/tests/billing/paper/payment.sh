# Paper 001's payment: the cases in which its algorithm 5 fails, random histories, and what a report costs.
#
# Tier: manual
# Areas: billing
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
. "$ROOT/e2e/lib/billing.sh"
trap members_finish EXIT
tests=$ROOT/build/test
"$tests/unit_billing_payments"
ALL_HISTORIES=1 "$tests/unit_billing_histories" >histories
member_start 1
farms_begin
mk 1 -n shop scale deployment web --replicas=1000
wait_for 300 holds '.status.replicas == 1000' mk 1 -n shop get deployment web
cpu_ms() { awk '{print ($14 + $15) * 10}' "/proc/$(member_pid 1)/stat"; }
before=$(cpu_ms)
for _ in $(seq 10); do mkatena 1 usage >/dev/null; done
report <<END
Payments equal earnings, and an independent count of what ran, to the last millionth
  $(grep 'histories with' histories)
  a report of 1,000 pods takes $((($(cpu_ms) - before) / 10)) ms of the node's CPU time
END
