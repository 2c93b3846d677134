# Custom resources with kubectl: a definition and its first object from one file, and all that goes with them.
#
# Tier: full
# Areas: api
# Tools: kubectl-old
cat >crates.yaml <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: crates.a.example.com}
spec:
  group: a.example.com
  scope: Namespaced
  names: {plural: crates, kind: Crate, shortNames: [cra, deploy], categories: [cargo]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}
    additionalPrinterColumns:
    - {name: Size, type: integer, jsonPath: .spec.size}
    - {name: Color, type: string, jsonPath: .spec.color}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              size: {type: integer, maximum: 9, description: How many bottles fit.}
              color: {type: string, default: red}
---
apiVersion: a.example.com/v1
kind: Crate
metadata: {name: first}
spec: {size: 1}
YAML
trap 'k delete crd crates.a.example.com --ignore-not-found' EXIT
k create quota few --hard=count/crates.a.example.com=1
# kubectl looks all kinds up before it sends anything.
check_fails "ensure CRDs are installed first" k apply -f crates.yaml
k apply -f crates.yaml
sed -i 's/{size: 1}/{size: 2}/' crates.yaml
k apply -f crates.yaml
k scale cra/first --current-replicas=2 --replicas=3
check_equal "$(k get cargo --no-headers | xargs)" "first 3 red"
check_contains "$(k explain crates.spec.size)" "How many bottles fit."
check_contains "$(k explain crates.spec.size --output=plaintext-openapiv2)" "How many bottles fit."
check_fails "should be less than or equal to 9" k scale cra/first --replicas=10
"$TOOLS/kubectl-1.20" -n "$NS" apply --dry-run=client -f crates.yaml # which validates by OpenAPI v2
k create --dry-run=server -f "$ROOT/crd"

echo "a built-in kind keeps its short name"
check_fails 'deployments.apps "first" not found' k get deploy first

wait_equal 20 1 k get quota few -o 'jsonpath={.status.used.*}'
check_fails "exceeded quota" k create -f - <<<'{"apiVersion": "a.example.com/v1", "kind": "Crate", "metadata": {"name": "second"}}'
check_contains "$("$KATENA" chain blame cra/first -n "$NS")" "spec.size"

k delete crd crates.a.example.com
wait_equal 20 0 k get quota few -o 'jsonpath={.status.used.*}'
check_fails "could not find the requested resource" k get --raw /apis/a.example.com/v1
