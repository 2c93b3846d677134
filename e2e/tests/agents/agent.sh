# An agent behind NAT runs a pod with an image from its server, reboots offline, and forgets a Secret with its pod.
#
# Tier: ci
# Areas: agents
# Variants: tsan
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
net_behind_router 2
net_give_busybox 1
net_node_start 1
check_fails "only for servers" "$KATENA" agent --data-dir unused --cluster-cidr 10.1.0.0/16
echo "agent: true" >package.yaml
check_fails "an agent needs --server" in_net 2 "$KATENA" server --config package.yaml --data-dir unused
check_fails "belongs to a server" "$KATENA" agent --data-dir "$(net_dir 1)"
K3S_URL=https://10.99.0.1:6443 K3S_TOKEN=$(net_agent_token) net_agent_spawn 2
wait_for 120 nk 1 wait --for=condition=Ready node/node2 --timeout 5s
check_equal "$(net_agent_server 2)" node1

net_who_pod centre 1 | nk 1 create -f -
nk 1 create -f - <<YAML
---
{apiVersion: v1, kind: Secret, metadata: {name: till}, stringData: {word: swordfish}}
---
{apiVersion: v1, kind: Secret, metadata: {name: other}, stringData: {word: marlin}}
---
{apiVersion: v1, kind: Service, metadata: {name: till}, spec: {selector: {app: till}, ports: [{port: 80}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: till, labels: {app: till}}
spec:
  nodeName: node2
  terminationGracePeriodSeconds: 1
  volumes: [{name: secret, secret: {secretName: till}}, {name: out, hostPath: {path: $TEST_DIR}}]
  containers:
  - name: c
    image: katena.local/busybox:1
    volumeMounts: [{name: secret, mountPath: /www}, {name: out, mountPath: /out}]
    command:
    - sh
    - -c
    - echo started; httpd -h /www; until timeout 2 wget -qO /out/fetched till/word; do sleep 0.3; done; exec sleep 9999
YAML
nk 1 wait --for=condition=Ready pod --all --timeout=120s
address() { nk 1 get pod "$1" -o 'jsonpath={.status.podIP}'; }
wait_equal 60 swordfish cat fetched
check_contains "$(nk 1 logs till)" started
wait_equal 60 "$(address till)" nk 1 exec till -- timeout 5 wget -qO- "$(address centre)/cgi-bin/who"
wait_equal 60 1 net_agent_cached 2 secrets
check_no_match -rlE 'swordfish|c3dvcmRmaXNo' "$(net_dir 2)/uplink"

echo "its connection gives it only what its pod needs"
net_agent_power_off 2 TERM
check_fails "belongs to an agent" in_net 2 "$KATENA" server --data-dir "$(net_dir 2)"
shelf=image-$(printf "katena.local/busybox:1 %s" "$(uname -m)" | sha256sum | cut -c-64)
mapfile -t got < <(python3 "$ROOT/e2e/clients/agent_client.py" "$(net_dir 2)" 10.99.0.1 <<JSON
{"subscribe": "secrets/default/till"}
{"subscribe": "secrets/default/other"}
{"subscribe": "pods/default/centre"}
{"op": "api", "verb": "list", "patch": "json", "version": "v1", "resource": "secrets"}
{"op": "rpc", "node": "node1", "service": "image-offer", "question": {"name": "katena.local/busybox:1"}}
{"op": "rpc", "node": "node1", "service": "image-offer", "question": {"name": "katena.local/other:1"}}
{"op": "rpc", "node": "node1", "service": "blobs", "question": {"shelf": "kept"}}
{"subscribe": "services", "have": {"default/till": []}}
{"op": "rpc", "node": "node1", "service": "image-blobs", "stream": true, "question": {"shelf": "$shelf", "blobs": {"${shelf#image-}": {}}}}
JSON
)
wanted=(c3dvcmRmaXNo '"refused"' '"refused"' forbidden 'reply {}' "may not" "may not" invalid "not of an image")
for i in "${!wanted[@]}"; do check_contains "${got[$i]}" "${wanted[$i]}"; done

echo "a reboot without a server"
net_cut
rm fetched
net_agent_spawn 2
wait_equal 120 swordfish cat fetched
check_equal "$(net_agent_server 2)" none
net_heal
wait_equal 120 swordfish nk 1 exec centre -- timeout 2 wget -qO- till/word

nk 1 delete pod till
wait_equal 60 0 net_agent_cached 2 secrets
