# Usage without any setup; then payments, an account that runs dry, permissions, and verification on a node that joined later.
#
# Tier: full
# Areas: billing
# Variants: tsan
. "$ROOT/e2e/lib/billing.sh"
trap members_finish EXIT
member_start 1
farms_begin
shop() { mk 1 -n shop "$@"; }
as() { "$KATENA" usage "${@:2}" --kubeconfig "$1.kubeconfig"; }
for user in ann bob; do mkatena 1 kubeconfig --user $user >$user.kubeconfig; done
shop create rolebinding ann --clusterrole=cluster-admin --user=ann
mk 1 create clusterrole farm-b --verb=get --resource=accounts.katena.io --resource-name=farm-b
mk 1 create clusterrolebinding farm-b --clusterrole=farm-b --user=bob

echo "usage grows on an idle chain"
wait_for 60 holds '.rows[0].cpuHours >= 555' as ann
check_contains "$(mkatena 1 usage)" "Usage from 20"
check_output_lacks billing thread_names "$(member_pid 1)"
check_fails "requires permission" as bob
check_fails "by: must be" as ann --by node
check_fails "--from:" as ann --from soon
check_fails "no usage is known" as ann --to 2001-01-01

echo "payments"
price_list 2s | mk 1 create -f -
account farm-a 1000 Refuse | mk 1 create -f -
account farm-b 0 | mk 1 create -f -
wait_for 60 holds '.status | .paid > 0 and .reserved == 2000000' mk 1 get account farm-a
holds '.rows | map(.owner) == ["farm-a"]' as ann --by owner
holds '.rows == []' as bob
holds '.rows == []' as bob --by owner -n shop
holds '.rows | length == 1 and .[0].earned > 0' as bob --by owner
check_fails "requires permission" as ann --verify
check_fails Forbidden shop --as ann patch account farm-a --type merge -p '{"spec": {"funds": 9}}'
check_fails "verb assign" shop --as ann label namespace shop katena.io/owner-
check_fails "verb assign" shop --as ann patch namespace shop --subresource status -p '{"metadata": {"labels": {"katena.io/owner": "farm-b"}}}'

echo "a dry account"
account farm-a 0 Refuse | mk 1 apply -f -
mk 1 wait --for=condition=Funded=False account/farm-a
check_contains "$(mk 1 get --raw /katena/v1/ui/troubles)" "Account farm-a has run dry"
check_fails "has run dry" shop run more --image=web
check_fails "has run dry" shop create deployment more --image=web
check_fails "has run dry" shop scale deployment web --replicas=2
check_fails "has run dry" shop set resources deployment web --requests=cpu=2
check_fails "has run dry" shop patch deployment web -p '{"spec": {"template": {"spec": {"containers": [
    {"name": "c", "resources": {"requests": null, "limits": {"cpu": 2}}}]}}}}'
shop set image deployment/web c=web:2 --dry-run=server
shop delete pods --all --force
wait_contains 60 web- shop get pods
mk 1 label namespace kube-system katena.io/owner=farm-a
mk 1 -n kube-system create deployment more --image=web --dry-run=server
account farm-a 0 Alert | mk 1 apply -f -
shop run more --image=web --dry-run=server

echo "the end, after a crash"
member_end 1 KILL
member_start 1
member_join 2 1
mk 1 delete pricelist default
wait_for 60 holds '.items[-1].closed' mk 2 get statements
wait_for 60 mkatena 2 usage --verify
mkatena 1 usage --by owner -o json >bill.json
paid=$(jq '.rows[0].charged' bill.json)
holds ".items | map(.status | [.balance, .reserved]) == [[-$paid, 0], [$paid, 0]]" mk 2 get accounts
to=$(jq -r .to bill.json)
wait_equal 60 "$(mkatena 1 usage --to "$to" -o csv)" mkatena 2 usage --to "$to" -o csv
mkatena 2 usage --verify bill.json
holds '.rows[0].charged > 0' as ann

echo "edits"
jq '.rows[0].charged -= 1' bill.json >edited.json
check_fails "the field rows" mkatena 2 usage --verify edited.json
mk 1 patch "$(mk 1 get statements -o name | tail -1)" --type json -p '[{"op": "add", "path": "/rows/0/namespace", "value": "other"}]'
check_fails "the field rows does not match the blocks" mkatena 1 usage --verify
mk 1 patch "$(mk 1 get statements -o name | sed 1q)" --type merge -p '{"previous": "00"}'
check_fails "an older one was deleted" mkatena 1 usage --verify
mk 1 patch account farm-a --subresource status --type merge -p '{"status": {"balance": 5}}'
check_fails "Account farm-a: the field balance" mkatena 1 usage --verify
