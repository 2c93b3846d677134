# An object that would expand beyond a limit fails alone, and says why.
#
# Tier: full
# Areas: api
# Variants: agent
# shellcheck disable=SC2016 # the dollar signs are for the kubelet and the container
events() { k get events --field-selector "involvedObject.name=$1" -o 'jsonpath={.items[*].message}'; }
# pod NAME JQ
pod() {
    jq -n --arg name "$1" '{apiVersion: "v1", kind: "Pod", metadata: {name: $name}, spec: {terminationGracePeriodSeconds: 0,
        containers: [{name: "c", image: "katena.local/busybox:1", command: ["sleep", "999"]}]}} | '"$2" | k create -f -
}
# with_items COUNT: a volume that has the ConfigMap's key so many times.
with_items() {
    echo '.spec.volumes = [{name: "v", configMap: {name: "large", items: [range('"$1"') | {key: "k", path: "f\(.)"}]}}] |
        .spec.containers[0].volumeMounts = [{name: "v", mountPath: "/v"}]'
}

head -c 1000000 /dev/zero | tr '\0' x >large
k create configmap large --from-file k=large
pod chain '.spec.containers[0].env = [{name: "V0", value: "xxxxxxxx"}] + [range(1; 9) | {name: "V\(.)", value: ("$(V\(. - 1))" * 8)}]'
pod items "$(with_items 300)"
pod honest "$(with_items 5)"' | .spec.containers[0].env = [{name: "A", value: ("x" * 60000)}, {name: "B", value: "$(A)$(A)"}]'
jq -n '{apiVersion: "apps/v1", kind: "ReplicaSet", metadata: {name: "crowd"}, spec: {replicas: 1000000, selector: {matchLabels: {a: "b"}},
    template: {metadata: {labels: {a: "b"}}, spec: {nodeSelector: {no: "such"}, containers: [{name: "c", image: "x", args: ["x" * 900000]}]}}}}' |
    k create -f -
{ printf 'a: ' && cat large; } | k create secret generic large --from-file k=/dev/stdin
jq -n '{apiVersion: "helm.cattle.io/v1", kind: "HelmChart", metadata: {name: "values"},
    spec: {chartContent: "eA==", valuesSecrets: [{name: "large", keys: [range(100) | "k"]}]}}' | k create -f -

wait_contains 120 "valuesSecrets take more than 8 MiB" events values
wait_contains 120 "environment variable V5 is longer than 128 KiB" events chain
wait_contains 120 "volumes take more than 64 MiB" events items
wait_contains 120 "too many pods of this ReplicaSet are not running yet" events crowd
wait_equal 60 36 k get replicaset crowd -o 'jsonpath={.status.replicas}'
k wait --for condition=Ready pod/honest --timeout 120s
check_equal "$(k exec honest -- sh -c 'echo ${#B} $(cat /v/f* | wc -c)')" "120000 5000000"
k delete replicaset crowd
k delete helmchart values --wait=false
k delete pods chain items honest

{ printf 'apiVersion: v1\nkind: ConfigMap\na: &a ' && cat large && printf '\nb: [%s]\n' "$(printf '*a,%.0s' {1..100})"; } >aliases.yaml
answer=$(curl -sk -H "Authorization: Bearer $(k create token default)" -H 'Content-Type: application/yaml' --data-binary @aliases.yaml \
    "https://$API_ADDRESS/apis/authentication.k8s.io/v1/selfsubjectreviews")
check_contains "$answer" "excessive aliasing"
check_equal "$(jq .code <<<"$answer")" 400
