# An agent behind NAT has its volume in the server's backup, and has graphs, diagnosis and load balancer ports.
#
# Tier: full
# Areas: agents, backup, diagnosis
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 3
net_behind_router 2
net_give_busybox 1
mkdir target
backup=(--backup "$TEST_DIR/target" --backup-key "$("$KATENA" backup key)")
net_node_start 1 "${backup[@]}"
net_agent_start 2
net_agent_start 3
server() { in_net 1 "$KATENA" "$@" --data-dir "$(net_dir 1)" </dev/null; }
restore() { KUBECONFIG=$(net_config 1) in_net 1 "$KATENA" restore "$@" --yes; }
in_till() { nk 1 exec deployment/till -- sh -c "$1"; }
chunks() { find target -path '*/chunks/*' -type f | wc -l; }
# directory_of CLAIM I: that of its volume, which has to be on node I.
directory_of() {
    local path
    path=$(nk 1 get pv "$(nk 1 get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={.spec.local.path}{.spec.hostPath.path}')
    [[ $path = "$(net_dir "$2")"/* ]] || fail "the volume of $1 is at $path"
    echo "$path"
}

nk 1 create -f - <<'YAML'
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: till}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: wrong}, spec: {selector: {app: till}, ports: [{port: 80, targetPort: 8081}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: till}, spec: {type: LoadBalancer, selector: {app: till}, ports: [{port: 8090, targetPort: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: till}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node2}
      volumes: [{name: data, persistentVolumeClaim: {claimName: till}}]
      containers:
      - name: c
        image: katena.local/busybox:1
        volumeMounts: [{name: data, mountPath: /data}]
        command: [sh, -c, "trap 'echo closed >/data/state; exit' TERM; httpd -h /data; sleep 9999 & wait"]
YAML
nk 1 rollout status deployment/till --timeout=120s
in_till 'echo 42 >/data/rows; head -c 8000000 /dev/urandom >/data/table'

echo "a change adds few chunks"
server backup now
before=$(chunks)
in_till 'echo more >>/data/table'
server backup now
[ $(($(chunks) - before)) -le 8 ] || fail "$before chunks became $(chunks)"
server backup verify "${backup[@]}"

echo "a file, and the volume on its own node, on the server, and on another agent"
in_till 'rm /data/rows'
restore pvc/till --file rows
check_equal "$(in_till 'cat /data/rows')" 42
table=$(directory_of till 2)/table
restore pvc/till --as same
cmp "$table" "$(directory_of same 2)/table"
restore pvc/till --as centre --to-node node1
cmp "$table" "$(directory_of centre 1)/table"
restore pvc/till --as other --to-node node3
cmp "$table" "$(directory_of other 3)/table"

echo "graphs, diagnosis and a load balancer"
usage() { nk 1 get --raw "/katena/v1/ui/usage?$1" | jq -r "$2"; }
wait_equal 60 node2 usage 'of=pods&span=5m&namespace=default&owner=Deployment/till' '.series[].node'
diagnosis() { KUBECONFIG=$(net_config 1) in_net 1 "$KATENA" diagnose service/wrong || [ $? = 1 ]; }
names_port() { [[ $(diagnosis) = *8081* ]]; }
wait_for 60 names_port
wait_equal 60 42 in_net 1 curl -s --max-time 2 http://10.99.0.3:8090/rows

echo "a shutdown makes a last copy"
kill -PWR "$(net_pid 2)"
wait_for 100 eval "! net_alive 2"
check_contains "$(cat node2.log)" "the volume of default/till has its final backup"
wait_for 60 nk 1 wait --for=condition=Ready=Unknown node/node2 --timeout 5s
check_fails "agent node2 is not connected" server backup now
check_contains "$(diagnosis)" "Node node2 gave no usage"

echo "the volume of a lost agent goes to a server"
server node remove node2 --force --allow-data-loss
server backup now || true # it names the volumes that have no node
restore pvc/till --as rescued
check_equal "$(cat "$(directory_of rescued 1)/state")" closed
