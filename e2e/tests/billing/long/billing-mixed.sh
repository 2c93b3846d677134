# At feature level 7, a server of 0.10.1 and a current one agree on the bill, on an objective and on scores. What needs level 8
# is refused until the upgrade is finished, and the earlier Statements still verify then.
#
# Tier: release
# Areas: billing, install
# Tools: katena-0.10.1
. "$ROOT/hack/lib/release.sh"
. "$ROOT/e2e/lib/billing.sh"
trap members_finish EXIT
old=$(release_build "$RELEASE_LOCAL_READS")
KATENA=$old member_start 1
wait_for 60 mkatena 1 upgrade finish
farms_begin
price_list 2s | mk 1 create -f -
objective() { mk "$1" -n shop create -f - <<<"{apiVersion: katena.io/v1alpha1, kind: ServiceObjective, metadata: {name: $2}, spec: {$2: web, everySeconds: 5}}"; }
mk 1 -n shop expose deployment web --port 80
wait_for 60 holds '.items[0].rows[0].charged > 0' mk 1 get statements
mkatena 1 usage -o json >bill.json
for i in 2 3; do member_join $i 1; done
objective 1 service
mk 1 create -f - <<<'{apiVersion: katena.io/v1alpha1, kind: Reputation, metadata: {name: default}, spec: {namespaces: [shop], intervalSeconds: 2}}'
wait_for 120 holds '.status.record.latest | (.signatures | length) == 3 and (.values | length) == 5' mk 1 -n shop get slo service
wait_for 60 holds '.status.nodes | length == 3' mk 1 get reputation default
charge_usage() { mk 2 patch pricelist default --type merge -p 'spec: {chargeUsage: true}'; }
check_fails "feature level 8" charge_usage
check_fails "feature level 8" objective 2 ingress
check_output_lacks billing-settings mk 1 get nodes -o json
for i in 1 2; do mkatena $i usage --verify; done

member_end 1 TERM
member_start 1
wait_for 120 mkatena 1 upgrade finish
wait_for 60 charge_usage
wait_contains 60 billing-settings mk 1 get nodes -o json
mkatena 1 usage --verify bill.json
mkatena 2 usage --verify
