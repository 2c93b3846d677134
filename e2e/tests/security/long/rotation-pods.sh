# Pods on servers and agents keep running through both kinds of rotation, and get new tokens and the new CA.
#
# Tier: long
# Areas: security, pods
. "$ROOT/e2e/lib/rotation.sh"
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 5
NET_COUNT=3 net_cluster_start --tls-san api.example
net_give_busybox 4
net_agent_start 4
agent_token=$(net_agent_token)
nk 1 create secret generic password --from-literal=value=kept
wait_for 60 nk 1 get serviceaccount default

# pod_start NAME NODE
pod_start() {
    nk 1 create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  nodeName: $2
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3600"], envFrom: [{secretRef: {name: password}}]}]
YAML
    nk 1 wait --for=condition=Ready --timeout 180s "pod/$1"
}
pod_file() { nk 1 exec "$1" -- cat "/var/run/secrets/kubernetes.io/serviceaccount/$2"; }
containers() { nk 1 get pods -o 'jsonpath={..containerID}'; }
has_new_token() { pod_file "$1" token >new.token && ! cmp -s new.token "$1.token"; }

# check_pod NAME STATUS_OF_ITS_OLD_TOKEN
check_pod() {
    wait_for 180 has_new_token "$1"
    wait_contains 180 "$(cat "$(net_dir 1)/pki/ca.crt")" pod_file "$1" ca.crt
    check_equal "$(token_status 2 "$(cat "$1.token")")" "$2"
    mv new.token "$1.token"
    # As a process that has read the CA only at its start.
    curl -sSf --noproxy '*' --cacert first-ca.crt -H "Authorization: Bearer $(cat "$1.token")" https://10.99.0.2:6443/api
    check_contains "$(nk 1 exec "$1" -- env)" value=kept
}

pods=(on-server on-agent)
pod_start on-agent node4
pod_start on-server node2
for pod in "${pods[@]}"; do pod_file "$pod" token >"$pod.token"; done
pod_file on-server ca.crt >first-ca.crt
cp "$(net_config 1)" old.yaml
before=$(containers)

on 1 certificate rotate-ca
check_pod on-server 200
wait_for 120 pod_file on-agent token
check_equal "$(token_status 2 "$(pod_file on-agent token)")" 200
net_agent_spawn 5 --server https://10.99.0.1:6443 --token "$agent_token"
wait_for 120 nk 1 wait --for=condition=Ready node/node5 --timeout 5s
net_end 5 TERM
check_equal "$(certificate_status old.yaml https://10.99.0.2:10250/pods)" 200

net_end 3 KILL
on 1 node remove node3 --compromised
for pod in "${pods[@]}"; do check_pod "$pod" 401; done
check_equal "$(certificate_status old.yaml https://10.99.0.2:10250/pods)" 401
check_equal "$(pod_file on-server ca.crt)" "$(cat "$(net_dir 1)/pki/ca.crt")"
wait_equal 60 "$(cat "$(net_dir 1)/pki/ca.crt")" nk 1 get clustertrustbundles -o 'jsonpath={.items[*].spec.trustBundle}'
check_equal "$(containers)" "$before"
check_fails NotFound nk 1 get node node3
nk 2 --tls-server-name api.example get nodes
net_give_busybox 5
net_agent_spawn 5 --server https://10.99.0.1:6443 --token "$agent_token"
pod_start on-returned-agent node5
pod_start later node2
# The first restart has handed the kubelet's port over, and the second has not. Its stale descriptor must not be closed.
for _ in $(seq 10); do check_contains "$(nk 1 exec later -- env)" value=kept; done
check_output_lacks "read: i/o timeout" cat node1.log
