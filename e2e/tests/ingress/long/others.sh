# Built-in parts are switched off while the node runs, and real programs take their places as pods: Traefik, also for the
# Gateway API, CoreDNS, and Rancher's provisioner by its chart. Then the built-in ones come back.
#
# Tier: release
# Areas: ingress, network, volumes
# Tools: other-add-ons
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
trap '[ $? = 0 ] || nk 1 logs -l run --prefix || true; net_finish' EXIT
# shellcheck disable=SC2034
NET_OPTIONS=(--config "$PWD/config.yaml")
others=$TOOLS/others
net_begin 1
net_node_prepare 1
mkdir -p root/bin
cp "$others/bin/local-path-provisioner" root/bin/
image_pack "$(net_dir 1)/images/provisioner.tar" katena.local/provisioner:1 root local-path-provisioner
: >config.yaml
net_node_start 1

starts() { grep -c 'server: ready' node1.log; }
count=1
configure() {
    wait_equal 120 $count starts
    printf '%s\n' "$@" >config.yaml
    kill -USR2 "$(net_pid 1)"
    wait_equal 120 $((++count)) starts
}
# program NAME ARGUMENT...: a pod with all rights that runs it from the host, in an image that has a C library.
program() {
    nk 1 create serviceaccount "$1"
    nk 1 create clusterrolebinding "$1" --clusterrole cluster-admin --serviceaccount "default:$1"
    jq -n --arg name "$1" --arg path "$others/bin" --arg here "$PWD" --args '{apiVersion: "v1", kind: "Pod",
        metadata: {name: $name, labels: {run: $name}}, spec: {serviceAccountName: $name, terminationGracePeriodSeconds: 1,
        volumes: [{name: "bin", hostPath: {$path}}, {name: "here", hostPath: {path: $here}}],
        containers: [{$name, image: "katena.local/nginx:1", command: ["/others/\($name)"], args: $ARGS.positional,
            volumeMounts: [{name: "bin", mountPath: "/others"}, {name: "here", mountPath: "/here"}]}]}}' -- "${@:2}" | nk 1 create -f -
}
# ask SCHEME HOST CURL_OPTION...: from outside.
ask() { curl -sk -m 10 --noproxy '*' --connect-to ::10.99.0.1: -o /dev/null "$1://$2/" "${@:3}"; }
code() { ask "$1" "$2" -w '%{http_code}'; }
signer() { ask https web.test -w '%{certs}' | grep -m1 ^Issuer; }
# resolves NAME: for a new pod.
resolves() {
    local pod
    pod=$(nk 1 run "asks-$RANDOM" --image katena.local/busybox:1 --restart Never -o name -- \
        sh -c "until nslookup -type=a $1; do sleep 1; done")
    nk 1 wait "$pod" --for 'jsonpath={.status.phase}=Succeeded' --timeout 120s && nk 1 logs "$pod"
}
# stores MAKER: a pod writes to a new claim of the class local-path, whose volume goes with it.
stores() {
    nk 1 create -f - >/dev/null <<Y
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
 spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: writes}, spec: {restartPolicy: Never, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],
 containers: [{name: c, image: "katena.local/busybox:1", command: [touch, /v/file], volumeMounts: [{name: v, mountPath: /v}]}]}}
Y
    nk 1 wait pod/writes --for 'jsonpath={.status.phase}=Succeeded' --timeout 120s >/dev/null
    local path maker
    read -r path maker < <(nk 1 get pv -o 'jsonpath={..hostPath.path}{..local.path} {..annotations.pv\.kubernetes\.io/provisioned-by}{"\n"}')
    check_equal "$(ls "$path")" file
    nk 1 delete pod/writes pvc/data --timeout 120s >/dev/null
    wait_equal 120 "" nk 1 get pv -o name
    [ ! -e "$path" ] || fail "$path is left"
    check_equal "$maker" "$1"
}
install_chart() {
    "$HELM" --kubeconfig "$(net_config 1)" install paths "$others"/local-path-provisioner@*/deploy/chart/local-path-provisioner \
        --set image.repository=katena.local/provisioner,image.tag=1,helperImage.repository=katena.local/busybox,helperImage.tag=1 \
        --set "nodePathMap[0].node=DEFAULT_PATH_FOR_NON_LISTED_NODES,nodePathMap[0].paths={$PWD/paths}"
}

wait_for 120 nk 1 run web --image katena.local/nginx:1 --port 80 --expose
nk 1 create ingress web --class traefik --rule 'web.test/*=web:80'
wait_equal 120 200 code http web.test
check_output_lacks TRAEFIK signer
check_fails 'StorageClass "local-path"' install_chart
web=$(nk 1 get pod web -o 'jsonpath={..containerID}')
configure 'disable: [ingress, dns, storage]' 'cluster-dns: 10.43.0.53'

echo "Traefik, behind a load balancer as in k3s"
nk 1 create -f "$others"/gateway-api@*/config/crd/standard >/dev/null
program traefik --entrypoints.web.address=:80 --entrypoints.websecure.address=:443 --entrypoints.websecure.http.tls \
    --providers.kubernetesingress.ingressendpoint.publishedservice=default/traefik --providers.kubernetesgateway \
    --global.checknewversion=false
nk 1 create -f - <<Y
{apiVersion: v1, kind: Service, metadata: {name: traefik},
 spec: {type: LoadBalancer, selector: {run: traefik}, ports: [{name: web, port: 80}, {name: websecure, port: 443}]}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: traefik}, spec: {controller: traefik.io/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: traefik}, spec: {controllerName: traefik.io/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: gate},
 spec: {gatewayClassName: traefik, listeners: [{name: web, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web},
 spec: {parentRefs: [{name: gate}], hostnames: [route.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
Y
wait_equal 120 200 code http route.test
wait_equal 120 200 code https web.test
check_contains "$(signer)" TRAEFIK
wait_equal 120 10.99.0.1 nk 1 get ingress web -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'
wait_equal 120 'True True' nk 1 get httproute web -o 'jsonpath={.status.parents[0].conditions[*].status}'

echo "CoreDNS"
printf '. {\n kubernetes cluster.local\n hosts /dev/null coredns {\n  192.0.2.53 only.coredns\n }\n}\n' >Corefile
program coredns -conf /here/Corefile
nk 1 expose pod coredns --port 53 --protocol UDP --cluster-ip 10.43.0.53
service=$(nk 1 get service web -o 'jsonpath={.spec.clusterIP}')
check_contains "$(resolves only.coredns)" "Address: 192.0.2.53"
check_contains "$(resolves web.default.svc.cluster.local)" "Address: $service"

echo "Rancher's provisioner"
install_chart >/dev/null
stores cluster.local/paths-local-path-provisioner

echo "the built-in ones again"
"$HELM" --kubeconfig "$(net_config 1)" uninstall paths
nk 1 delete pod/traefik pod/coredns service/traefik ingressclass/traefik --timeout 120s
configure
wait_equal 120 200 code http web.test
check_equal "$(code http route.test)" 404
check_contains "$(resolves web.default.svc.cluster.local)" "Address: $service"
stores rancher.io/local-path
check_contains "$(nk 1 get storageclass local-path)" "(default)"
check_equal "$(nk 1 get pod web -o 'jsonpath={..containerID}')" "$web"
