# Definitions that are huge, contradict themselves, or have rules without an end: each is refused in clear words or
# works, and the object that was there stays.
#
# Tier: long
# Areas: api
trap 'k delete crd things.bad.example.com' EXIT
# definition SCHEMA-OF-SPEC, in jq's language
definition() {
    jq -cn '{apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata: {name: "things.bad.example.com"},
        spec: {group: "bad.example.com", scope: "Namespaced", names: {plural: "things", kind: "Thing"}, versions: [{name: "v1",
        served: true, storage: true, schema: {openAPIV3Schema: {type: "object", properties: {spec: ('"$1"')}}}}]}}'
}
define() { definition "$1" | k apply --server-side --validate=false -f -; }
thing() { k create --validate=false -f - <<<"{\"apiVersion\": \"bad.example.com/v1\", \"kind\": \"Thing\", \"metadata\": {\"name\": \"$1\"}, \"spec\": $2}"; }
wide() { echo "{type: \"object\", properties: [range($1) | {key: \"f\(.)\", value: {type: \"string\", description: (\"x\" * 960)}}] | from_entries}"; }
list() { echo "{type: \"array\", items: {type: \"integer\"}, $1 \"x-kubernetes-validations\": [{rule: \"$2\"}]}"; }

echo "3 MB work, and more than 3 MiB is too much"
define "$(wide 2990)"
thing first '{"f2989": "kept"}'
check_fails "limit is 3145728" define "$(wide 3200)"

echo "contradictions"
check_fails "should be less than or equal to 1" define '{type: "integer", maximum: 1, default: 3}'
check_fails "must be empty to be structural" define '{type: "integer", allOf: [{type: "string"}]}'
define '{type: "integer", minimum: 5, maximum: 1}'
check_fails "should be greater than or equal to 5" thing second 3

echo "rules that take too long"
check_fails "estimated rule cost exceeds budget" define "$(list '' 'self.all(a, self.all(b, self.all(c, a + b + c >= 0)))')"
define "$(list 'maxItems: 1000,' 'self.all(a, self.all(b, a + b >= 0))')"
check_fails "call cost exceeds limit" thing second "$(jq -cn '[range(1000)]')"
thing second '[1, 2]'

define "$(wide 2990)"
check_equal "$(k get thing first -o 'jsonpath={.spec.f2989}')" kept
