# What has to hold with any network plugin, on the two nodes of replacing.sh.

# The Service of pod2.
plugins_service() {
    nk 1 create -f - <<'Y'
{apiVersion: v1, kind: Service, metadata: {name: pod2},
 spec: {type: NodePort, clusterIP: 10.43.0.80, selector: {app: pod2}, ports: [{port: 80, nodePort: 30080}]}}
Y
}

# asks POD HOST: the address that the pod there sees.
asks() { nk 1 exec "$1" -- timeout 3 wget -qO- "http://$2/cgi-bin/who"; }
address() { nk 1 get pod "$1" -o 'jsonpath={.status.podIP}'; }
refused() { [ "$(nk 1 exec pod1 -- sh -c 'timeout 3 wget -qO- http://10.43.0.80/cgi-bin/who || echo refused' 2>/dev/null)" = refused ]; }

pods_start() {
    local i
    for i in 1 2; do net_who_pod "pod$i" "$i"; done | nk 1 create -f -
    nk 1 wait --for condition=Ready pod/pod1 pod/pod2 --timeout 5m
}

# They meet by address, by a Service and by its name; they reach the API, and a client outside reaches them.
pods_work() {
    local i
    wait_equal 120 "$(address pod1)" asks pod1 "$(address pod2)"
    wait_equal 120 "$(address pod1)" asks pod1 10.43.0.80
    wait_equal 120 "$(address pod1)" asks pod1 pod2
    wait_for 60 nk 1 exec pod2 -- sh -c 'timeout 5 nc kubernetes 443 </dev/null'
    for i in 1 2; do wait_for 60 curl -sf -m 2 --noproxy '*' "http://10.99.0.$i:30080/cgi-bin/who"; done
}

# admits APP: a policy lets only this one reach pod2.
admits() {
    nk 1 apply -f - <<Y
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: closed},
 spec: {podSelector: {matchLabels: {app: pod2}}, ingress: [{from: [{podSelector: {matchLabels: {app: $1}}}]}]}}
Y
}

policies_hold() {
    admits nobody
    wait_for 600 refused
    admits pod1
    wait_equal 120 "$(address pod1)" asks pod1 pod2
    nk 1 delete networkpolicy closed
}
