# Agents in a further pod range, and the exposure report of an agent.
#
# Tier: long
# Areas: security, agents
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/ingress.sh"
trap net_finish EXIT
net_begin 3
nkatena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
for i in 2 3; do net_give_busybox $i; done
net_node_start 1 --cluster-cidr 10.42.0.0/24
net_agent_start 2
net_who_pod pod2 2 | nk 1 create -f -
since=$(date -u +%FT%T.%6NZ)
net_agent_spawn 3 --server https://10.99.0.1:6443 --token "$(net_agent_token)"
wait_for 60 grep -q "katena pod-range add" "$TEST_DIR/node3.log"
wait_contains 60 'PodRangesFull"} 1' nk 1 get --raw '/metrics?troubles=true' # retired-words: allow
nkatena pod-range add 10.44.0.0/14
wait_contains 120 10.44.0.0/14 in_net 2 nft list ruleset
wait_for 120 nk 1 wait --for=condition=Ready node/node3 --timeout 5s
net_who_pod pod3 3 | nk 1 create -f -
wait_for 120 nk 1 wait --for=condition=Ready pod --all
address() { nk 1 get pod "pod$1" -o 'jsonpath={.status.podIP}'; }
check_contains "$(address 3)" 10.44.0.
for i in 2 3; do
    wait_equal 60 "$(address $i)" nk 1 exec pod$i -- timeout 3 wget -qO- "http://$(address $((5 - i)))/cgi-bin/who"
done

echo "an exec ends when its certificate is revoked; an agent has to be removed instead"
nkatena kubeconfig --user=jane --group system:masters >jane
("$KUBECTL" --kubeconfig jane exec pod2 -- sh -c 'echo begun; sleep 600' || true; echo ended) >exec.out &
wait_for 60 grep -q begun exec.out
nkatena certificate revoke jane
wait_for 60 grep -q ended exec.out
jq -r .certificate "$(net_dir 3)/agent-credentials.json" >agent.crt
check_fails "katena node remove" nkatena certificate revoke agent.crt

echo "the Secrets of its present and former pods, and no others"
for use in "present 3" "former 3" "other 2"; do
    read -r name i <<<"$use"
    nk 1 create secret generic "$name"
    net_who_pod "$name" "$i" | sed "s/^    command:/    envFrom: [{secretRef: {name: $name}}]\n&/" | nk 1 create -f -
done
nk 1 delete pod/former secret/former --now
for claim in gone-data unused; do
    nk 1 create secret generic $claim
    nk 1 create -f - <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: $claim}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Mi}
  claimRef: {namespace: default, name: $claim}
  csi: {driver: disks.test, volumeHandle: $claim, nodeStageSecretRef: {namespace: default, name: $claim}}
YAML
done
nk 1 run gone --image=none --overrides \
    '{"spec": {"nodeName": "node3", "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "gone-data"}}]}}'
nk 1 delete pod/gone pv/gone-data --now
nk 1 create secret generic certificate
nk 1 create ingress web --rule 'web.test/=web:80,tls=certificate'
for name in of-acme of-route of-settings of-users; do nk 1 create secret generic $name; done
nk 1 label secret of-acme katena.io/acme=true
nk 1 -n kube-system create configmap katena-ingress --from-literal default-certificate=default/of-settings
{
    traefik_object IngressRoute gone '{tls: {secretName: of-route}}'
    middleware login '{basicAuth: {secret: of-users}}'
} | nk 1 create -f -
nk 1 delete ingressroute gone
secrets() { nkatena node exposure node3 -o json | jq -r '[.role, .secrets[].name, .serviceAccounts[]] | join(" ")'; }
check_equal "$(secrets)" "agent former gone-data present default/default"
nk 1 label node node3 katena.io/allow-ingress=true
nk 1 label node node3 katena.io/allow-ingress-
nkatena node remove node3 --compromised --since "$since" | tee report
grep 'added .* nodes node3' report
grep 'added .* podranges current' report
grep 'added .* persistentvolumes unused' report
grep -x '  default/present' report
check_equal "$(secrets)" "agent certificate former gone-data of-acme of-route of-settings of-users present default/default"

echo "floating addresses stay out of an added range"
net_end 1 TERM
for option in --vip --load-balancer-pool; do
    check_fails "network of pods" in_net 1 timeout 60 "$KATENA" server --data-dir "$(net_dir 1)" --node-name node1 \
        --control-plane-only $option 10.45.0.9
done
