# CEL with kubectl: the rules of a custom resource, and a policy that takes such objects for its parameters.
#
# Tier: full
# Areas: api
cat >all.yaml <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: bounds.cel.example.com}
spec:
  group: cel.example.com
  scope: Namespaced
  names: {plural: bounds, kind: Bound}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          most:
            type: integer
            default: 2
            x-kubernetes-validations:
            - {rule: self < 9}
            - {rule: self >= oldSelf, messageExpression: "'it was %d'.format([oldSelf])"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: bounded}
spec:
  paramKind: {apiVersion: cel.example.com/v1, kind: Bound}
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}}
    resourceRules: [{operations: [CREATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments]}]
  validations:
  - expression: object.spec.replicas <= params.most
    messageExpression: "'more than ' + params.metadata.name + ' allows'"
  - expression: true || object.spec.replica > params.least
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: bounded}
spec:
  policyName: bounded
  paramRef: {name: small, parameterNotFoundAction: Allow}
  validationActions: [Deny]
YAML
trap 'k delete -f all.yaml --ignore-not-found' EXIT
k apply -f all.yaml
k create -f - <<<'{"apiVersion": "cel.example.com/v1", "kind": "Bound", "metadata": {"name": "small"}}'
bound() { k patch bound small --type=merge -p "{\"most\": $1}"; }
deploy() { k create deployment web --image=i --replicas="$1" --dry-run=server; }

deploy 2
check_fails "denied request: more than small allows" deploy 3
check_fails "most: Invalid value: 9: failed rule: self < 9" bound 9
check_fails "it was 2" bound 1
bound 5
deploy 3

echo "a rule must compile; a stricter one leaves what is there"
check_fails "found no matching overload for '_<_'" k apply -f <(sed 's/self < 9/self < "4"/' all.yaml)
k apply -f <(sed 's/self < 9/self < 4/' all.yaml)
check_contains "$(k label bound small seen=yes 2>&1)" "Warning: most: Invalid value: 5: failed rule: self < 4"

echo "the policy's status names fields that its kinds do not have"
warnings() { k get validatingadmissionpolicy bounded -o "jsonpath={.status.typeChecking.expressionWarnings[*].$1}"; }
wait_equal 30 "spec.validations[1].expression" warnings fieldRef
check_contains "$(warnings warning)" "apps/v1, Kind=Deployment: ERROR: <input>:1:20: undefined field 'replica'"
check_contains "$(warnings warning)" "undefined field 'least'"
check_contains "$(k get validatingadmissionpolicy bounded)" "cel.example.com/v1/Bound"
check_contains "$(k get validatingadmissionpolicybinding bounded)" "*/small"

echo "a mutating policy changes a custom object"
k create -f - <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: least}
spec:
  matchConstraints: {resourceRules: [{operations: [UPDATE], apiGroups: [cel.example.com], apiVersions: [v1], resources: [bounds]}]}
  reinvocationPolicy: Never
  mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{metadata: Object.metadata{labels: {'most': string(object.most)}}}"}}]
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: least}, spec: {policyName: least}}
YAML
k label bound small mutated=yes
check_equal "$(k get bound small -o 'jsonpath={.metadata.labels.most}')" 5
k delete mutatingadmissionpolicy,mutatingadmissionpolicybinding least
