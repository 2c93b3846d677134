# With proxy variables whose NO_PROXY names none of the cluster's addresses, Helm, kubectl, containerd, backups and webhooks reach
# the node and its Services directly, and other hosts through the proxy.
#
# Tier: long
# Areas: node, controllers, pods, backup
. "$ROOT/e2e/lib/agents.sh"
helpers=()
trap 'net_finish; kill "${helpers[@]}"' EXIT
NET_OPTIONS=(--disable ingress)
net_begin 2

# record I PORT: a server on host I that refuses all requests, and appends their first lines to the file seen-PORT.
record() {
    net_enter "$1"
    "${ENTER[@]}" python3 -u -c 'import socket, sys
server = socket.create_server(("", int(sys.argv[1])))
while True:
    with server.accept()[0] as client:
        print(client.recv(999).split(b"\r\n")[0])
        client.sendall(b"HTTP/1.1 502 Bad Gateway\r\n\r\n")' "$2" >"seen-$2" &
    helpers+=($!)
    wait_contains 30 ":$2" in_net "$1" ss -Hltn
}
record 2 3128
record 2 5001
record 2 5002
record 1 5003
record 1 5004
net_enter 1
"${ENTER[@]}" /usr/bin/python3 "$ROOT/e2e/fakes/s3.py" 19000 2>s3.out &
helpers+=($!)

mkdir -p bin chart/templates
ln -s "$HELM" bin/helm
ln -s "$KUBECTL" bin/kubectl
cat >proxied <<SCRIPT
#!/bin/sh
unset no_proxy https_proxy HTTP_PROXY KUBECONFIG
export PATH='$PWD/bin:$PATH' HTTPS_PROXY=http://10.99.0.2:3128 http_proxy=http://10.99.0.2:3128 NO_PROXY=10.99.0.2
exec '$KATENA' "\$@"
SCRIPT
chmod +x proxied
NET_PROGRAMS[1]=$PWD/proxied
net_node_start 1 --backup s3://shops/one --backup-key none --backup-s3-endpoint http://127.0.0.1:19000 \
    --backup-s3-access-key shop --backup-s3-secret-key opensesame
wait_for 180 nk 1 wait --for=condition=Ready node/node1
wait_for 60 nk 1 get serviceaccount default

echo "Helm and kubectl reach the API at its bind-address"
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\n' >chart/Chart.yaml
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: by-helm}}' >chart/templates/all.yaml
nk 1 create -f - <<<"{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: demo},
    spec: {chartContent: $(tar cz chart | base64 -w0)}}"
wait_for 90 nk 1 get configmap by-helm
KATENA_DATA_DIR=$(net_dir 1) in_net 1 ./proxied kubectl get configmap by-helm

echo "a backup to the loopback"
in_net 1 ./proxied backup now --data-dir "$(net_dir 1)"

echo "registries at a Service, at the node, in NO_PROXY, and elsewhere"
nk 1 create -f - <<'YAML'
{apiVersion: v1, kind: Service, metadata: {name: registry}, spec: {clusterIP: 10.43.0.50, ports: [{port: 5000}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: registry, labels: {kubernetes.io/service-name: registry}},
 addressType: IPv4, endpoints: [{addresses: [10.99.0.2]}], ports: [{name: "", port: 5001}]}
YAML
for registry in 10.43.0.50:5000 10.99.0.2:5002 10.99.0.1:5003 registry.invalid:443; do
    nk 1 run "from-${registry#*:}" --image "$registry/shop:1"
done
for port in 5001 5002 5003; do wait_for 90 test -s "seen-$port"; done
wait_contains 60 "CONNECT registry.invalid:443" cat seen-3128

echo "a webhook at the node"
nk 1 create -f - <<'YAML'
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: own},
 webhooks: [{name: own.shop.test, clientConfig: {url: "https://10.99.0.1:5004/"}, sideEffects: None, admissionReviewVersions: [v1],
   rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}]}
YAML
asks_webhook() { nk 1 create configmap asked --dry-run=server || true; test -s seen-5004; }
wait_for 60 asks_webhook
check_no_match -v registry.invalid seen-3128
