# Hosts as people have them: a firewall refuses what it does not know, coming in and forwarded, and is loaded anew while
# the node runs; only the data directory and /run can be written to; the resolver is systemd's, on a loopback address;
# whoever starts katena has a strict umask. Pods reach pods, a Service and the API all the same, and neighbours reach node
# ports and host ports. Names are resolved, too.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--cluster-cidr 10.152.0.0/16 --service-cidr 10.153.0.0/16)
net_dir() { echo "$TEST_DIR/the node $1"; }
net_config() { echo "$(net_dir "$1")/kubeconfig"; }
net_begin 2

# A process for each host, in whose mounts and network all of it runs.
HOSTS=()
make_host() {
    local ENTER
    net_enter "$1"
    mkdir -p "$(net_dir "$1")" /var/lib/cni
    echo "nameserver 127.0.0.53" >stub.conf
    # shellcheck disable=SC2016 # the inner shell expands it
    "${ENTER[@]}" unshare --mount sh -ec '
        mount --bind "$1" "$1"
        mount --bind stub.conf /etc/resolv.conf
        mount -t tmpfs none /run
        [ "$2" != 1 ] || mount -t tmpfs -o ro none /var/lib # the first one has no /var/lib/cni
        mkdir -p /run/systemd/resolve
        echo "nameserver 192.0.2.53" >/run/systemd/resolve/resolv.conf
        mount -o remount,bind,ro /
        echo made
        exec sleep 1000' sh "$(net_dir "$1")" "$1" >"host$1" &
    HOSTS[$1]=$!
    wait_for 10 grep -q made "host$1"
}
for i in 1 2; do make_host "$i"; done
net_enter() { ENTER=(nsenter --target "${HOSTS[$1]}" --mount --net); }

load_firewall() {
    in_net "$1" nft -f - <<'RULES'
flush ruleset
table inet filter {
    chain input {
        type filter hook input priority 0; policy drop;
        iifname lo accept
        ct state established,related accept
        ip saddr 10.99.0.0/24 tcp dport { 6443, 6444 } accept
    }
    chain forward {
        type filter hook forward priority 0; policy drop;
    }
}
RULES
}

umask 077
for i in 1 2; do
    load_firewall "$i"
    net_node_prepare "$i"
done
net_node_start 1
net_node_start 2 --cluster-dns 10.153.0.10
nk 1 wait --for=condition=Ready node --all --timeout=60s

# run_pod NAME NODE PORT [DNS POLICY]: a page with its name, by a user of its own, at a port of the host, too.
run_pod() {
    nk 1 apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {app: web}}
spec:
  nodeName: node$2
  terminationGracePeriodSeconds: 0
  dnsPolicy: ${4:-ClusterFirst}
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'echo $1 >/tmp/index.html; exec httpd -f -p 8080 -h /tmp']
    ports: [{containerPort: 8080, hostPort: $3}]
    securityContext: {runAsUser: 1000, runAsGroup: 1000}
    readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1}
YAML
}
run_pod here 1 8001
run_pod beside 1 8002 Default
run_pod there 2 8001
nk 1 create service nodeport web --tcp=80:8080 --node-port=30080
nk 1 wait --for=condition=Ready pod --all --timeout=60s

# The names of all pods that answer.
answers() {
    local _
    for _ in $(seq 20); do "$@" || true; done 2>/dev/null | sort -u | xargs
}
pod_ip() { nk 1 get pod "$1" -o 'jsonpath={.status.podIP}'; }
ip=$(nk 1 get service web -o 'jsonpath={.spec.clusterIP}')
from_pod() { nk 1 exec here -- timeout 2 wget -qO- "$@"; }
all_ways() {
    check_equal "$(from_pod "http://$(pod_ip beside):8080/")" beside
    check_equal "$(from_pod "http://$(pod_ip there):8080/")" there
    wait_equal 10 "beside here there" answers from_pod "http://$ip/"
    wait_equal 10 "beside here there" answers from_pod http://web/
    wait_equal 10 "beside here there" answers curl -s -m 1 http://10.99.0.1:30080/
    wait_equal 10 beside curl -s -m 1 http://10.99.0.1:8002/
    nk 1 exec here -- timeout 2 nc 10.153.0.1 443 </dev/null
}
all_ways
check_equal "$(nk 1 exec beside -- grep nameserver /etc/resolv.conf)" "nameserver 192.0.2.53"
check_equal "$(nk 1 exec there -- sort /etc/resolv.conf)" "nameserver 10.153.0.10
options ndots:5
search default.svc.cluster.local svc.cluster.local cluster.local"
echo "containerd starts again, and the firewall is loaded anew"
kill -9 "$(cat "$(net_dir 1)/containerd/containerd.pid")"
load_firewall 1
wait_equal 10 yes nk 1 exec here -- echo yes
wait_equal 5 "beside here there" answers curl -s -m 1 http://10.99.0.1:30080/
all_ways

echo "the cleanup leaves nothing"
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
check_equal "$(in_net 1 grep -c 'the\\040node\\0401' /proc/self/mountinfo)" 1
check_output_lacks katena- in_net 1 nft list ruleset
net_end 2 TERM
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
check_output_lacks /var/lib/cni in_net 2 cat /proc/self/mountinfo
