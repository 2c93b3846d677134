# The commands that e2e/data/k3s-options.txt uses. They look at the host $HOST, where the objects of `populate` exist. Those that are
# not simple questions may be run again and again until they succeed.
on() { on_host "$HOST" "$@"; }
kube() {
    local directory=/var/lib/katena
    [ "$HOST" != 3 ] || directory=/var/lib/rancher/k3s
    on env GOGC=off GOMEMLIMIT=256MiB "KUBECONFIG=$directory/kubeconfig" "$KUBECTL" --request-timeout 20s "$@"
}
node_name() { [ "$HOST" = 2 ] && echo barn || echo "host$HOST"; }

# pod NAME NODE [IMAGE [COMMAND]]: a manifest; an empty NODE leaves it to the scheduler.
pod() {
    echo "---
{apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {app: $1}}, spec: {nodeName: '$2', restartPolicy: Never,
 terminationGracePeriodSeconds: 0, containers: [{name: c, image: '${3:-katena.local/busybox:1}',
 command: [sh, -c, '${4:-mkdir -p /www; echo open >/www/index.html; exec httpd -f -h /www}']}]}}"
}

populate() {
    local node
    node=$(node_name)
    wait_for 120 kube get serviceaccount default
    kube create -f - >/dev/null <<YAML
$(for name in web isolated client; do pod "$name" "$node"; done)
$(for name in done-1 done-2; do pod "$name" "$node" "" true; done)
$(pod unbound "")
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: outer}, spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 81, targetPort: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: isolated}, spec: {podSelector: {matchLabels: {app: isolated}}}}
---
{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: demo}, spec: {chartContent: $(tar cz chart | base64 -w0)}}
YAML
}

# ---- the node and its API ----

logged() { grep -q "$1" "node$HOST.log"; }
logs_debug() {
    on curl -ks -H 'Authorization: Bearer a.b.c' "$(api_url)/api" && logged DEBUG
}
node_has() { kube get node "$(node_name)" -o json | jq -e "$1"; }
has_address() { node_has "[.status.addresses[] | select(.type == \"$1\") | .address] | join(\",\") == \"$2\""; }
has_stat() { [ "$(on stat -c "$2" "$1")" = "$3" ]; }
api_url() { kube config view -o 'jsonpath={.clusters[0].cluster.server}'; }
serves_api() { on curl -ksf -m 10 "https://$1/readyz"; }
api_endpoints_have() { kube get endpointslice kubernetes -o json | jq -e --arg wanted "$1" 'any(.endpoints[].addresses[]; . == $wanted)'; }
certifies() {
    local url
    url=$(api_url)
    on curl -sf -m 10 --cacert /var/lib/katena/pki/ca.crt --connect-to "::127.0.0.1:" "https://$1:${url##*:}/readyz"
}
has_servers() { [ "$(on "$KATENA" node list -o json | jq -r '.items[] | select(.phase == "Acting") | .name' | sort | xargs)" = "$*" ]; }

# refuses_secret server|agent
refuses_secret() {
    : >node8.log
    host_spawn 8 "$1" --server "https://10.99.0.$HOST:6443" --token "for $1s"
    (wait_for 20 grep -q "has no .* token" node8.log) || true
    net_end 8 KILL
    rm -rf host8/lib/katena
    grep "has no .* token" node8.log
}

# admits_agent HOST SERVER TOKEN
admits_agent() {
    net_alive "$1" || host_spawn "$1" agent --server "https://$2" --token "$3"
    kube wait --for=condition=Ready "node/host$1" --timeout 5s
}

# ---- pods ----

pod_ip() { kube get pod "$1" -o 'jsonpath={.status.podIP}'; }
service_ip() { kube get service "$1" -o 'jsonpath={.spec.clusterIP}'; }
is_scheduled() { [ -n "$(kube get pod unbound -o 'jsonpath={.spec.nodeName}')" ]; }
tolerates_for() {
    kube get pod web -o json | jq -e "any(.spec.tolerations[]; .key == \"node.kubernetes.io/not-ready\" and .tolerationSeconds == $1)"
}
keeps_finished_pods() {
    kube get pods -o json | jq -e "[.items[] | select(.metadata.name | startswith(\"done-\"))] | length == $1 and all(.status.phase == \"Succeeded\")"
}

pull() { pod "$(pod_of "$1")" "$(node_name)" "$1" | kube apply -f - >/dev/null; }
pod_of() { basename "$1" :1; }
pulls() { pull "$1" && kube wait --for=condition=Ready "pod/$(pod_of "$1")" --timeout 5s; }
cannot_pull() { pull "$1" && [[ $(kube events --for "pod/$(pod_of "$1")") = *"Failed to pull"* ]]; }

stores_in() {
    kube apply -f - <<YAML
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: writer}, spec: {nodeSelector: {kubernetes.io/hostname: $(node_name)},
 volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],
 containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "touch /v/written; sleep 3000"], volumeMounts: [{name: v, mountPath: /v}]}]}}
YAML
    on sh -c "ls $1/*/written"
}

# ---- the network ----

reaches() { [ "$(kube exec client -- timeout 3 wget -qO- "http://$1/")" = open ]; }
searches() { [[ $(kube exec client -- cat /etc/resolv.conf) = *" $1"* ]]; }
asks_server() { kube exec client -- grep -qx "nameserver $1" /etc/resolv.conf; }
pod_reaches_api() {
    # shellcheck disable=SC2016
    kube exec client -- sh -c 'nc -w 3 $KUBERNETES_SERVICE_HOST $KUBERNETES_SERVICE_PORT </dev/null'
}
# answers_lan PORT: to a host that is no node.
answers_lan() { [ "$(on_host 8 curl -sf -m 3 "http://$(kube get node "$(node_name)" -o 'jsonpath={.status.addresses[0].address}'):$1/")" = open ]; }
serves_ingress() { answers_lan 80; }
has_load_balancer() { answers_lan 81; }
allows_node_port() { kube create service nodeport trial --tcp 80 --node-port "$1" --dry-run=server; }
serves_node_port() {
    kube apply -f - <<<"{apiVersion: v1, kind: Service, metadata: {name: port},
        spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, nodePort: $1}]}}" && answers_lan "$1"
}

# reaches_pod_on_agent HOST
reaches_pod_on_agent() {
    local url
    url=$(api_url)
    admits_agent "$1" "10.99.0.$HOST:${url##*:}" "$(on "$KATENA" token create --agent | tail -1)" &&
        pod far "host$1" | kube apply -f - && reaches "$(pod_ip far)"
}
