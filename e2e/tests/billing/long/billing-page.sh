# Billing waits for a node of 0.7.0; the dashboard shows it; and a namespace's usage is hidden from the next tenant of its name.
#
# Tier: release
# Areas: billing, dashboard
# Tools: chromium, katena-0.7.0
. "$ROOT/e2e/lib/billing.sh"
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT
KATENA=$(release_build "$RELEASE_SEVENTH") member_start 1
farms_begin
member_join 2 1
check_fails "earlier release" mkatena 1 usage
wait_for 60 holds '.rows[0].cpuHours > 0' mkatena 2 usage
price_list 2s >prices.yaml
check_fails "katena upgrade finish" mk 2 create -f prices.yaml
mk 2 create -f - <<<'{apiVersion: katena.io/v1alpha1, kind: PriceList, metadata: {name: free}}'
sed s/default/draft/ prices.yaml | mk 2 create -f -
holds '.rows[0].charged > 0' mkatena 2 usage --prices draft
member_end 1 TERM
member_start 1
wait_for 60 mkatena 1 upgrade finish
mk 1 -n shop create job paused --image=web --dry-run=client -o json | jq '.spec.suspend = true' | mk 1 create -f -
mk 1 create -f prices.yaml
account farm-a 1 Refuse | mk 1 create -f -
account farm-b 50 | mk 1 create -f -
wait_for 60 holds '.status.earned > 0' mk 1 get account farm-b
CHROMIUM="" KUBECTL=$KUBECTL HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/browser/page_billing.py" "$(mkatena 1 ui)"

echo "deleting an Account, and undoing that, clears no debt"
mk 1 delete account farm-a
mkatena 1 undo --yes
wait_for 60 holds '.status | .paid > 0 and .balance < 0' mk 1 get account farm-a

echo "what else a dry account refuses"
shop() { mk 1 -n shop "$@"; }
shop create rolebinding ann --clusterrole=admin --user=ann
check_fails "has run dry" shop patch job paused -p '{"spec": {"suspend": false}}'
check_fails "has run dry" shop create job once --image=web
check_fails "has run dry" shop patch "$(shop get pods -o name)" --subresource resize \
    -p '{"spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": 2}}}]}}'
check_fails "has run dry" shop create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}'
shop get pods -o json | jq '.items[0] | .metadata |= {name: "forged", ownerReferences}' >owned.json
check_fails "has run dry" shop --as ann create -f owned.json
shop create -f owned.json --dry-run=server
shop scale deployment web --replicas=0

echo "the next tenant"
mk 1 -n shop delete deployment web
wait_for 60 holds '.items == []' mk 1 -n shop get replicasets
mk 1 -n shop delete pods --all --force
mk 1 delete namespace shop
mk 1 create namespace shop
mk 1 -n shop create rolebinding next --clusterrole=admin --user=next
mkatena 1 kubeconfig --user next >next.kubeconfig
holds '.rows == []' "$KATENA" usage --kubeconfig next.kubeconfig
