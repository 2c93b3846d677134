# A virtual machine in which katena's service shares the host with Debian's firewalls, network managers, wg-quick and Docker.
# e2e/data/shared-host has its LAN, and the connections that have to work. Sourced, not run.
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/portable.sh"
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/vm.sh"
VM_LOG='ip rule; ip route show table all; nft list ruleset; journalctl --boot --lines=60 --output=short-monotonic'
VM_MACHINE+=(-m 3G)
# What the matrix expects; see matrix.sh.
RESOLVER=254 SOURCE=10.99.0.1 DOCKER=''

# shared_write FILE [MODE]: standard input becomes that file of ./root.
shared_write() { install -D -m "${2:-644}" /dev/stdin "root$1"; }

# shared_in_root COMMAND: runs a command of sh in ./root, without a network.
shared_in_root() { debian_enter root root/root /root unshare --net sh -ec "$1"; }

# ./root, with both nodes and the LAN. None of the other programs is enabled yet.
shared_root() {
    local libraries library i
    cp -a "$DEBIAN_CACHE/bookworm-shared-host" root
    runtime_lay_out root/usr/local "$KATENA"
    # katena names the libraries that it loads on demand, too.
    mapfile -t libraries < <(strings "$KATENA" | sed -n 's|^lib.*\.so\.[0-9]*$|/lib/x86_64-linux-gnu/&|p')
    for library in $(ldd "${libraries[@]}" | grep -o '/[^ :]*' | sort -u); do [ -e "root$library" ] || install -D "$library" "root$library"; done
    install -D "$ROOT"/e2e/data/shared-host/*.sh root/usr/local/libexec/busybox -t root/test
    for i in katena node2; do install -D -m 644 "$ROOT/build/images/busybox.tar" -t "root/var/lib/$i/images"; done
    install -m 644 "$ROOT/build/images/busybox.tar" root/test/
    printf '#!/bin/sh\nprintf "Content-Type: text/plain\\n\\n$REMOTE_ADDR\\n"\n' | shared_write /test/www/cgi-bin/who 755

    install -m 644 "$ROOT/deploy/katena.service" root/etc/systemd/system/
    printf '%s\n' 'node-name: node1' 'agent-token: a-secret-of-this-test' | shared_write /etc/katena/config.yaml 600
    shared_write /etc/systemd/system/node2.service <<UNIT
[Unit]
After=katena.service
[Service]
NetworkNamespacePath=/run/netns/node2
Environment=KATENA_CONFIG=/dev/null
ExecStart=/usr/local/bin/katena agent --data-dir /var/lib/node2 --node-name node2 --disable dns,ingress,metrics \\
    --server https://10.99.0.1:6443 --token a-secret-of-this-test
Restart=always
RestartSec=3
KillMode=process
[Install]
WantedBy=multi-user.target
UNIT
    shared_write /etc/systemd/system/lan.service <<UNIT
[Unit]
Wants=network-pre.target
Before=network-pre.target
DefaultDependencies=no
After=local-fs.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/test/lan.sh
[Install]
WantedBy=multi-user.target
UNIT
    shared_workloads | shared_write /var/lib/katena/manifests/test.yaml
    shared_in_root "$(shared_enable katena node2 lan)"
}

shared_workloads() {
    local i
    for i in 1 2; do
        net_who_pod "web$i" $i | sed "s/^spec:/&\n  terminationGracePeriodSeconds: 0/; s/^    image:.*/&\n    ports: [{containerPort: 80, hostPort: 8123}]/"
        cat <<YAML
---
apiVersion: v1
kind: Service
metadata: {name: web$i}
spec: {type: LoadBalancer, selector: {app: web$i}, ports: [{port: 808$i, targetPort: 80}]}
YAML
    done
    cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  nodeName: node1
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "86400"]}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  rules:
  - host: shop.test
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web1, port: {number: 8081}}}}]}
YAML
}

# shared_enable UNIT...: prints a command after which the next boot starts these, and none of the other programs.
shared_enable() {
    echo "export SYSTEMCTL_SKIP_SYSV=1
        systemctl --root=/ --quiet disable haproxy ufw firewalld NetworkManager systemd-networkd systemd-resolved wg-quick@wg0 \
            docker.socket docker containerd
        systemctl --root=/ --quiet enable $*"
}

# shared_api PATH: prints the object. curl costs the emulator much less than kubectl.
shared_api() {
    vm 'sed -En "s/.*client-(certificate|key)-data\"?: *\"?([^\",]*).*/\2/p" /var/lib/katena/kubeconfig | base64 -d >/run/admin.pem
        curl -ksSf --cert /run/admin.pem '"https://127.0.0.1:6443$1"
}

# Each node with its address, and its fault if it has one.
shared_nodes() {
    shared_api /api/v1/nodes | jq -r '.items[] | [.metadata.name, (.status.addresses[] | select(.type == "InternalIP").address),
        (.status.conditions[] | select(.type == "NetworkFault" and .status == "True").message)] | join(" ")'
}

# What the node's self-test finds now. A fault takes some seconds to become the Node's condition.
shared_self_test() {
    vm 'katena check -o json' | jq -r '[.checks[] | select(.message | test("^pods reach|has a fault"))] |
        "\(map(select(.status == "ok")) | length) hops work", (.[] | select(.status != "ok") | "\(.message) \(.remedy)")'
}

# shared_connects SECONDS: all connections work within so many seconds of the machine's clock.
shared_connects() {
    local output
    output=$(vm "export RESOLVER=$RESOLVER SOURCE=$SOURCE DOCKER=$DOCKER"'
        end=$(($(date +%s) + '"$1"'))
        until /test/matrix.sh >/run/matrix; do [ "$(date +%s)" -lt $end ] || { cat /run/matrix; exit 1; }; sleep 1; done') ||
        fail "$output"
}

# Prints who reaches the host's port 9000, for which no firewall has a rule.
shared_port_reached_by() {
    vm 'asks() { who=$1; shift; if nsenter "$@" /test/busybox nc -w 1 10.99.0.1 9000 -e true 2>/dev/null; then echo "$who"; fi; }
        asks host --net=/proc/1/ns/net
        asks lan --net=/run/netns/lan
        asks pod --net --target "$(pgrep -xf "sleep 86400")"' | xargs
}
