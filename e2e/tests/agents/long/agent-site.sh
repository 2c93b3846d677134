# One agent, set up by a configuration file, in a cluster that 0.8.0 has made: local volumes, Ingress, NetworkPolicies,
# a power failure without a server, a damaged cache, and an automatic upgrade.
#
# Tier: release
# Areas: agents, install
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
cp "$KATENA" katena
key=$("$KATENA" release key ours)
NET_OPTIONS=(--release-key "$key")
net_begin 2
net_give_busybox 1
NET_PROGRAMS=([1]=$(release_build "$RELEASE_EIGHTH"))
net_node_start 1
net_end 1 TERM
NET_PROGRAMS=([1]=$PWD/katena [2]=$PWD/katena)
net_node_start 1
upgrade() { "$KATENA" upgrade "$@" --data-dir "$(net_dir 1)"; }
wait_for 60 "$KATENA" upgrade finish --data-dir "$(net_dir 1)"
printf '%s\n' "server: https://10.99.0.1:6443" "token: $(net_agent_token)" "release-key: $key" >agent.yaml
net_agent_spawn 2 --config agent.yaml
wait_for 120 nk 1 wait --for=condition=Ready node/node2 --timeout 5s

nk 1 create configmap greeting --from-literal word=hello
nk 1 create secret generic login --from-literal word=swordfish
nk 1 create -f - <<YAML
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {clusterIP: None, selector: {app: db}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}]
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node2}
      terminationGracePeriodSeconds: 1
      volumes: [{name: greeting, configMap: {name: greeting}}]
      containers:
      - name: c
        image: katena.local/busybox:1
        env: [{name: WORD, valueFrom: {secretKeyRef: {name: login, key: word}}}]
        volumeMounts: [{name: data, mountPath: /www}, {name: greeting, mountPath: /greeting}]
        command:
        - sh
        - -c
        - |
          printf '%s ' "\$WORD" >>/www/starts; rm -f /www/named; httpd -h /www
          until timeout 2 wget -qO /www/named db-0.db/starts; do sleep 0.3; done; exec sleep 9999
---
apiVersion: batch/v1
kind: Job
metadata: {name: once}
spec:
  template:
    spec:
      nodeName: node2
      restartPolicy: Never
      volumes: [{name: out, hostPath: {path: $TEST_DIR}}]
      containers:
      - name: c
        image: katena.local/busybox:1
        volumeMounts: [{name: out, mountPath: /out}]
        command: [sh, -c, 'echo ran >>/out/runs; until [ -e /out/finish ]; do sleep 0.3; done']
YAML
net_who_pod client 1 | nk 1 create -f -
wait_equal 180 hello nk 1 exec db-0 -- cat /greeting/word
nk 1 patch configmap greeting -p '{"data": {"word": "changed"}}'
wait_equal 60 changed nk 1 exec db-0 -- cat /greeting/word

echo "a NetworkPolicy goes by the labels of another node's pod"
fetch() { nk 1 exec client -- timeout 2 wget -qO- db-0.db/starts 2>/dev/null || echo blocked; }
wait_equal 60 "swordfish " fetch
nk 1 create -f - <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: db},
    spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [{podSelector: {matchLabels: {may: read}}}]}]}}'
wait_equal 60 blocked fetch
nk 1 label pod client may=read
wait_equal 60 "swordfish " fetch
nk 1 delete networkpolicy db

echo "Ingress only where it is allowed"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop.test \
    -addext subjectAltName=DNS:shop.test -keyout tls.key -out tls.crt 2>/dev/null
nk 1 create secret tls shop --cert tls.crt --key tls.key
nk 1 create ingress shop --rule='shop.test/*=db:80,tls=shop'
shop() { curl -s -m 5 --noproxy '*' --connect-to "::10.99.0.$1:" --cacert tls.crt https://shop.test/named || echo closed; }
wait_equal 60 "swordfish " shop 1
check_equal "$(shop 2) $(net_agent_cached 2 secrets)" "closed 1"
nk 1 label node node2 katena.io/allow-ingress=true
wait_equal 60 "swordfish " shop 2
wait_contains 60 10.99.0.2 nk 1 get ingress shop -o 'jsonpath={.status}'

echo "without a server, a Job ends and the power fails"
wait_equal 60 ran cat runs
net_cut
wait_for 120 nk 1 wait --for=condition=Ready=Unknown node/node2 --timeout 5s
touch finish
wait_contains 60 Succeeded net_agent_saved_pod_phases 2
net_agent_power_off 2 KILL
net_agent_spawn 2 --config agent.yaml
wait_equal 120 "swordfish swordfish " shop 2
net_heal
wait_equal 120 "swordfish swordfish " fetch
nk 1 wait --for=condition=Complete job/once --timeout=120s
check_equal "$(cat runs)" ran
nk 1 label node node2 katena.io/allow-ingress-
wait_equal 60 closed shop 2
wait_equal 60 1 net_agent_cached 2 secrets

echo "a damaged cache is fetched again, and an upgrade restarts no pod"
net_end 2 TERM
truncate -s -1 "$(net_dir 2)"/uplink/cache/*
net_agent_spawn 2 --config agent.yaml
wait_for 120 nk 1 exec db-0 -- true
mkdir release
{ cat katena && echo later; } | tee later >"release/katena-$(dpkg --print-architecture)"
"$KATENA" release sign ours 99.0 release
upgrade start release --trial 2s
states() { upgrade status -o json | jq -r '.update | [.["node.node1"], .["agent.node2"]] | join(" ")'; }
wait_equal 240 "done done" states
check_contains "$(upgrade status)" "node2 (agent): done"
cmp "/proc/$(net_pid 2)/exe" later
wait_equal 60 "swordfish swordfish " nk 1 exec db-0 -- cat /www/starts

echo "the volume goes with its claim"
nk 1 delete statefulset/db pvc/data-db-0
wait_equal 120 "" nk 1 get pv -o name
wait_equal 60 0 net_agent_cached 2 secrets
