# The move of docs/install/from-k3s.md: three nodes start from the config.yaml and registries.yaml of k3s, get an image
# from an archive and one from a mirror, and serve at a virtual IP. Then the first node loses power, while kubectl, the
# dashboard and an Ingress go on. All timers have their defaults.
#
# Tier: full
# Areas: install
# Tools: chromium, registry
. "$ROOT/e2e/lib/vip.sh"
. "$ROOT/hack/lib/image.sh"
helpers=()
trap 'kill "${helpers[@]}" 2>/dev/null || true; net_finish' EXIT
net_begin 3
ip link set "$NET_SWITCH" address 02:00:00:00:00:fe
mirror=10.99.0.254:5000

printf '%s\n' "version: 0.1" "storage: {filesystem: {rootdirectory: $TEST_DIR/registry}}" "http: {addr: '$mirror'}" >registry.yaml
"$TOOLS/registry/usr/bin/docker-registry" serve registry.yaml >/dev/null 2>&1 &
helpers+=($!)
wait_for 60 curl -s --noproxy '*' "http://$mirror/v2/"
python3 "$ROOT/e2e/clients/push.py" "http://$mirror" hub/tools 1 "$ROOT/build/images/busybox.tar" mirrored

# configure I LINE...: the files of host I. Only the names and paths would be defaults on hosts of their own.
configure() {
    mkdir "etc$1"
    cat >"etc$1/config.yaml" <<YAML
node-name: node$1
data-dir: $(net_dir "$1")
token: "correct horse battery staple"
write-kubeconfig: $TEST_DIR/etc$1/k3s.yaml
write-kubeconfig-mode: "0644"
tls-san:
  - shop.example
flannel-iface: eth0
cluster-domain: shop.internal
service-node-port-range: 20000-32767
default-local-storage-path: $TEST_DIR/volumes$1
secrets-encryption: true
disable-cloud-controller: true
disable-default-registry-endpoint: true
node-label:
  - site=barn
kubelet-arg:
  - max-pods=150
  - system-reserved=cpu=100m,memory=128Mi
  - eviction-hard=memory.available<50Mi,nodefs.available<1%,imagefs.available<1%
$(printf '%s\n' "${@:2}")
YAML
    cat >"etc$1/registries.yaml" <<YAML
mirrors:
  docker.io:
    endpoint:
      - "http://$mirror"
    rewrite:
      "^library/(.*)": "hub/\$1"
YAML
}
# on I ARGUMENT...: katena on host I, which finds its node by the configuration.
on() { in_net "$1" env -u KUBECONFIG HOME="$TEST_DIR" KATENA_CONFIG="$TEST_DIR/etc$1/config.yaml" "$KATENA" "${@:2}"; }
start() {
    net_enter "$1"
    KATENA_CONFIG=$TEST_DIR/etc$1/config.yaml "${ENTER[@]}" "$KATENA" server >>"node$1.log" 2>&1 &
    echo $! >"node$1.pid"
    disown
}

echo "the check lists all that has to change"
configure 1 "cluster-init: true" "vip: $VIP" "flannel-backend: ipsec" "etcd-snapshot-retention: 10"
said=$(on 1 check 2>&1) && fail "the file was accepted"
check_contains "$said" flannel-backend
check_contains "$said" etcd-snapshot-retention
sed -i '/^flannel-backend/d; /^etcd-snapshot/d' etc1/config.yaml
on 1 check

echo "three nodes start at once"
for i in 2 3; do configure $i "server: https://$VIP:6443"; done
sed -i '/^cluster-domain/d; /^service-node-port-range/d' etc3/config.yaml # it was an agent, and takes the cluster's
for i in 3 2 1; do start $i; done
for i in 1 2 3; do wait_for 180 grep -q "server: ready" node$i.log; done
on 1 kubeconfig --remote >laptop.yaml
laptop() { "$KUBECTL" --kubeconfig laptop.yaml --request-timeout 5s "$@"; }
check_equal "$(laptop config view --minify -o 'jsonpath={..server}')" "https://$VIP:6443"
wait_equal 180 "150 150 150" laptop get nodes -l site=barn,node-role.kubernetes.io/control-plane=true \
    -o 'jsonpath={..allocatable.pods}'
acting() { on 1 node list -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'; }
wait_equal 180 3 acting
check_equal "$(stat -c %a etc2/k3s.yaml)" 644
api_at shop.example --resolve shop.example:6443:$VIP

echo "an image from an archive, and one from the mirror"
mkdir rootfs
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -x -C rootfs
echo open >rootfs/www/index.html
image_pack shop.tar shop/web:4.2 rootfs httpd -f -p 80 -h /www
zstd -q --rm shop.tar
on 1 image import shop.tar.zst
laptop create -f - <<'YAML'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "shop/web:4.2"}]}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, nodePort: 20080}]}}
YAML
check_fails 20000-32767 laptop --context katena-node3 create service nodeport outside --tcp=80 --node-port=8080
laptop create ingress web --rule='shop.example/*=web:80'
laptop run tools --image=tools:1 --overrides='{"spec": {"nodeName": "node3"}}' -- sleep 3600
wait_equal 120 3 laptop get daemonset web -o 'jsonpath={.status.numberReady}'
wait_equal 120 mirrored laptop exec tools -- cat /word
wait_equal 60 open laptop exec tools -- wget -qO- web.default.svc.shop.internal
ask() { curl -sf -m 30 --noproxy '*' --resolve shop.example:80:$VIP "$@"; }
wait_equal 60 open ask http://shop.example/
wait_equal 60 open ask http://$VIP:20080/

echo "the first node loses power"
check_equal "$(holders $VIP)" 1
laptop create configmap before-the-failure
NS=default HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/browser/page.py" failover "$(on 3 ui)" &
browser=$!
helpers+=("$browser")
wait_for 120 test -e watching
ip link set ke2e1 nomaster
net_end 1 KILL

wait_for 60 laptop get --raw /readyz
laptop create configmap after-the-failure --from-literal=shop=still-here
# Also while the pod on the lost node is still an endpoint.
for _ in $(seq 9); do check_equal "$(ask http://shop.example/)" open; done
wait "$browser"

echo "new pods start, from the image that the lost node imported"
laptop run late --image=shop/web:4.2 --overrides='{"spec": {"nodeName": "node2"}}'
wait_equal 120 open laptop exec late -- cat /www/index.html

echo "the node returns with its cluster-init, and leaves the address where it is"
successor=$(holders $VIP)
ip link set ke2e1 master "$NET_SWITCH"
start 1
wait_equal 180 3 acting
wait_for 60 laptop --context katena-node1 get configmap after-the-failure
check_equal "$(holders $VIP)" "$successor"
