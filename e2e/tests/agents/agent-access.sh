# An agent joins with the agent token, reads only the Secret of its pod, and is shut out with its token.
#
# Tier: full
# Areas: agents
. "$ROOT/e2e/lib/agent_access.sh"
trap net_finish EXIT
net_begin 2
secret=only-for-the-agents-here
check_fails "same as --token" in_net 1 "$KATENA" server --data-dir unused --token $secret --agent-token $secret
echo '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata, users: ["system:node:node2"]}]}' >policy
K3S_AGENT_TOKEN=$secret net_node_start 1 --kube-apiserver-arg={audit-policy-file="$PWD/policy",audit-log-path="$PWD/audit.jsonl"}
check_fails "require --agent" at 1 token create --node-label a=b
check_fails "cannot make a server" in_net 2 "$KATENA" server --data-dir refused --join https://10.99.0.1:6443 \
    --token "$(net_agent_token)"

net_give_busybox 2
net_agent_spawn 2 --server https://10.99.0.1:6443 --token $secret
nk 1 create secret generic own
nk 1 create secret generic other
nk 1 create -f - <<<'{apiVersion: v1, kind: Pod, metadata: {name: till}, spec: {terminationGracePeriodSeconds: 1,
    containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "9999"], envFrom: [{secretRef: {name: own}}]}]}}'
nk 1 wait --for=condition=Ready pod/till --timeout=120s
check_equal "$(at 1 node list | awk '$1 == "node2" { print $3, $4, $5, $7 }')" "Agent live node1 10.99.0.2"
audited() { jq -r '[.verb, .objectRef.resource, .objectRef.name, .responseStatus.code] | join(" ")' audit.jsonl; }
for line in "get secrets own 200" "create serviceaccounts default 201"; do wait_contains 60 "$line" audited; done
wait_contains 60 Started nk 1 get events

agent_copy 2
as_agent 1 get secret own
check_fails "no relationship" as_agent 1 get secret other
check_fails "no relationship" as_agent 1 get secrets
check_fails "not allowed to modify the label" as_agent 1 label node node2 site=centre
check_fails Forbidden as_agent 1 get --raw /katena/v1/status
token=$(nk 1 exec till -- cat /var/run/secrets/kubernetes.io/serviceaccount/token)
pod_gets() { curl -s -o /dev/null -w '%{http_code}' --cacert agent.ca -H "Authorization: Bearer $token" https://10.99.0.1:6443/api; }
check_equal "$(pod_gets)" 200
check_equal "$(jq -R 'split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d | fromjson | .exp - .iat' <<<"$token")" $((365 * 86400))

check_fails "is an agent" at 1 node remove node2,node1 --compromised
nk 1 patch node node2 -p '{"metadata": {"finalizers": ["example.com/stay"]}}'
report=$(at 1 node remove node2 --compromised)
check_contains "$report" "katena token rotate --agent"
check_contains "$report" "No keys were replaced"
check_fails NotFound nk 1 get node node2
check_contains "$report" default/own
check_lacks "$report" default/other
check_fails "was removed" as_agent 1 get --raw /api/v1/namespaces/default/secrets/own
check_equal "$(pod_gets)" 401
check_output_lacks "the agent token" at 1 token list
check_fails "no node" at 1 node remove node2 --compromised
