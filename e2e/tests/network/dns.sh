# Pods find Services, each other and the world by name, from their own node: also when it is cut off from all others.
#
# Tier: full
# Areas: network
# Variants: agent
check_fails 'unknown component "dnss"; the components are: multicast scheduler dns' "$KATENA" server --disable dns,dnss
. "$ROOT/e2e/lib/netns.sh"
NET_OPTIONS=(--service-cidr 10.153.0.0/16 --cluster-cidr 10.152.0.0/16)
net_begin 2
forwarder=
stub=
finish() {
    [ -z "$forwarder" ] || kill "$forwarder" || true
    [ -z "$stub" ] || kill "$stub" || true
    umount /etc/resolv.conf || true
    net_finish
}
trap finish EXIT

# The world: a server that the hosts ask.
echo 'nameserver 10.99.0.254' >resolv.conf
mount --bind resolv.conf /etc/resolv.conf
"$ROOT/e2e/fakes/nameserver.py" 10.99.0.254 www.example.com 192.0.2.7 &
forwarder=$!
# The server of a stub domain, which the hosts do not know.
"$ROOT/e2e/fakes/nameserver.py" 10.99.0.254:5353 files.corp.test 192.0.2.60 &
stub=$!
for i in 1 2; do
    net_node_prepare "$i"
    net_node_start "$i"
done
nk 1 wait --for=condition=Ready node --all --timeout=60s
check_equal "$(nk 1 get service -n kube-system kube-dns -o 'jsonpath={.spec.clusterIP}')" 10.153.0.10

nk 1 apply -f - <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: db-0, labels: {app: db}}
spec:
  nodeName: node2
  hostname: db-0
  subdomain: db
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "600"]}]
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  nodeName: node2
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "600"]}]
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {clusterIP: 10.153.0.20, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: world}
spec: {type: ExternalName, externalName: www.example.com}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns-custom, namespace: kube-system}
data:
  farm.server: |
    farm.test:53 {
      hosts {
        192.0.2.50 pump.farm.test
      }
    }
    corp.test:53 {
      errors
      cache 30
      log
      forward . 10.99.0.254:5353
    }
  shop.override: |
    rewrite name shop.test web.default.svc.cluster.local
    whoami
YAML
nk 1 wait --for=condition=Ready pod --all --timeout=60s

client=$(nk 2 exec client -- readlink /proc/self/ns/net)
client=$(for pid in $(pgrep -fx 'sleep 600'); do [ "$(readlink "/proc/$pid/ns/net")" != "$client" ] || echo "$pid"; done)
in_client() { nsenter -t "$client" -n -m -r "$@"; }
# resolve NAME: the address that a program in the pod gets from its C library.
resolve() {
    in_client sh -c "ping -c 1 -W 1 $1 2>/dev/null || true" | sed -n 's/^PING [^(]*(\(.*\)):.*/\1/p'
}
all_names() {
    local ip
    ip=$(nk 2 get pod db-0 -o 'jsonpath={.status.podIP}')
    wait_equal 20 10.153.0.20 resolve web
    wait_equal 20 "$ip" resolve db
    wait_equal 20 "$ip" resolve db-0.db
    wait_equal 20 192.0.2.7 resolve world
    wait_equal 20 192.0.2.7 resolve www.example.com
    wait_equal 20 10.99.0.1 resolve node1
    wait_equal 20 192.0.2.50 resolve pump.farm.test
    wait_equal 20 192.0.2.60 resolve files.corp.test
    wait_equal 20 10.153.0.20 resolve shop.test
}
all_names
grep -q '"A IN files.corp.test. udp" NOERROR' node2.log || fail "the query is not in the log"
nk 2 get --raw /api/v1/nodes/node2/proxy/metrics/dns >dns.metrics
grep -q '^coredns_proxy_request_duration_seconds_count{.*to="10.99.0.254:5353"' dns.metrics || fail "the stub server has no series"
ignored() { nk 1 get events -n kube-system --field-selector reason=DNSConfigIgnored -o 'jsonpath={.items[*].count}'; }
wait_equal 20 1 ignored
net_cut "1" "2"
all_names
net_heal

# The server is a confined process, which is started again, and which serves on while its node hangs or is dead.
server=$(pgrep -P "$(control_of "$(net_pid 2)")" -x katena-dns)
check_equal "$(awk '/^(Uid|CapEff|NoNewPrivs|Seccomp):/ { print $2 }' "/proc/$server/status" | xargs)" "65534 0000000000000000 1 2"
check_no_output tr -d '\0' <"/proc/$server/environ"
kill -KILL "$server"
wait_for 20 eval "! pid_running $server"
wait_for 20 pgrep -P "$(control_of "$(net_pid 2)")" -x katena-dns
all_names
server=$(pgrep -P "$(control_of "$(net_pid 2)")" -x katena-dns)
lookup() { in_client nslookup -type=a "$1" 10.153.0.10; }
processes=$(processes_of "$(net_pid 2)")
for signal in STOP KILL; do
    signal_all "$signal" "$(net_pid 2)"
    check_contains "$(lookup web.default.svc.cluster.local)" 10.153.0.20
    check_contains "$(lookup www.example.com)" 192.0.2.7
done
for pid in $processes; do wait_for 20 eval "! pid_running $pid"; done
net_node_start 2
wait_for 20 eval "! pid_running $server"
all_names

# Neighbours get no answer from the port behind the address.
port=$(in_net 2 ss -Hlun 'sport >= :20000 and sport < :30000' | sed 's/.*0\.0\.0\.0:\(2[0-9]*\) .*/\1/')
# ask ADDRESS PORT: whether it answers a question for the name of the root.
ask() {
    python3 - "$1" "$2" <<'PY'
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.settimeout(1)
s.connect((sys.argv[1], int(sys.argv[2])))
s.send(b"\0\1\1\0\0\1\0\0\0\0\0\0\7cluster\5local\0\0\6\0\1")
sys.exit(not s.recv(512).startswith(b"\0\1"))
PY
}
wait_for 10 ask 10.99.0.254 53
ip route add 10.153.0.10 via 10.99.0.2
wait_for 10 ask 10.153.0.10 53
if ask 10.99.0.2 "$port" 2>/dev/null; then fail "port $port answers anybody"; fi

# A DNS that somebody has installed at the address comes first, and the node's again without it.
nk 1 apply -f - <<'YAML'
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: other, namespace: kube-system, labels: {kubernetes.io/service-name: kube-dns}}
addressType: IPv4
ports: [{name: dns, protocol: UDP, port: 53}]
endpoints: [{addresses: [10.99.0.254]}]
YAML
wait_equal 20 "" resolve web
nk 1 delete endpointslice -n kube-system other
wait_equal 20 10.153.0.20 resolve web
check_equal "$(ignored)" 1
