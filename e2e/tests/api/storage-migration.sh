# A StorageVersionMigration rewrites all objects of an earlier version, which can then be removed; or it names one that is refused.
#
# Tier: full
# Areas: api
# Variants: tsan
. "$ROOT/e2e/lib/storage_migration.sh"
crd=crd/crates.$NS.test
stored() { k get "$crd" -o 'jsonpath={.status.storedVersions[*]}'; }
versions() { k get "crates.v2.$NS.test" -o 'jsonpath={range .items[*]}{.metadata.resourceVersion}{"\n"}{end}' | sort; }
crate_definition v1 v1 | k apply -f -
k wait --for=condition=Established "$crd"
crates c{1..70} | k create -f - >/dev/null
crate_definition v2 v1 v2 | k apply -f -
check_equal "$(stored)" "v1 v2"
versions >before

k create -f - <<YAML
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: $NS}, spec: {validations: [{expression: request.name != 'c7'}],
 matchConstraints: {resourceRules: [{operations: [UPDATE], apiGroups: [$NS.test], apiVersions: ['*'], resources: [crates]}]}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: $NS}, spec: {policyName: $NS, validationActions: [Deny]}}
YAML
migration refused "$NS.test" crates | k create -f -
k wait --for=condition=Failed storageversionmigration/refused --timeout=60s
check_contains "$(k get storageversionmigration refused -o json)" "cannot rewrite c7"
check_equal "$(stored)" "v1 v2"
k delete validatingadmissionpolicybinding,validatingadmissionpolicy "$NS"

{ migration crates "$NS.test" crates && migration built-in "" serviceaccounts; } | k create -f -
k wait --for=condition=Succeeded storageversionmigration/{crates,built-in} --timeout=60s
check_contains "$(k get storageversionmigration crates)" "crates.$NS.test   Succeeded"
check_equal "$(stored)" v2
check_equal "$(versions | comm -13 before - | wc -l)" 70
crate_definition v2 v2 | k apply -f -
check_equal "$(versions | wc -l)" 70
k delete "$crd" storageversionmigration/{refused,crates,built-in}
