# What strict.sh, host.sh and clock.sh try apart, on one host at once: a firewall that drops and is loaded anew, a read-only
# root, a strict umask, a clock that was ahead, no network and no resolv.conf at first, then systemd-resolved and two addresses.
#
# Tier: long
# Areas: node, network
dir=$TEST_DIR/data
mkdir -p "$dir/images" etc
cp "$ROOT"/build/images/busybox.tar "$dir/images/"
cp -a /etc/{passwd,group,hosts,protocols,alternatives,ld.so.cache} etc/
# shellcheck disable=SC2016 # the inner shell expands it
unshare --mount --net sh -ec '
    ip link set lo up
    mount --bind "$1" "$1"
    mount --bind etc /etc
    mount -t tmpfs none /run
    mkdir /run/sys # the interfaces of this network, without hiding the control groups
    mount -t sysfs none /run/sys
    for part in class/net devices/virtual/net; do mount --bind /run/sys/$part /sys/$part; done
    mount -o remount,bind,ro /
    echo made
    exec sleep 1000' sh "$TEST_DIR" >host &
host=$!
enter=(nsenter --target "$host" --mount --net)
inside() { "${enter[@]}" "$@"; }
m() { inside "$KUBECTL" --kubeconfig "$dir/kubeconfig" --cache-dir "$TEST_DIR/cache" "$@"; }
# start [NAME=VALUE...]
start() {
    : >node.log
    "${enter[@]}" env "$@" "$KATENA" server --data-dir "$dir" --node-name rough \
        --cluster-cidr 10.172.0.0/16 --service-cidr 10.173.0.0/16 >>node.log 2>&1 &
    node=$!
    wait_for 120 grep -q "server: ready" node.log
}
stop() { kill "$node" && wait "$node"; }
finish() {
    stop || true
    inside "$KATENA" server --cleanup --data-dir "$dir" || true
    kill "$host"
    tail -20 node.log
}
load_firewall() {
    inside nft -f - <<'RULES'
flush ruleset
table inet filter {
    chain input { type filter hook input priority 0; policy drop; iifname lo accept; ct state established,related accept; }
    chain forward { type filter hook forward priority 0; policy drop; }
}
RULES
}
# run_pod NAME: a page with its name, by a user of its own, with the host's resolver.
run_pod() {
    m run "$1" --image=katena.local/busybox:1 --overrides '{"spec": {"dnsPolicy": "Default", "securityContext": {"runAsUser": 1000}}}' \
        --command -- sh -c "echo $1 >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"
    m wait --for=condition=Ready "pod/$1" --timeout=120s
}
wait_for 30 grep -q made host
trap finish EXIT
umask 077
load_firewall

echo "the first start, eight hours ahead"
gcc -shared -fPIC -o clock.so "$ROOT/e2e/fakes/clock.c"
python3 -c 'import struct; open("ahead", "wb").write(struct.pack("q", 8 * 3600 * 1000000))'
start CLOCK_AHEAD="$PWD/ahead" LD_PRELOAD="$PWD/clock.so"
stop
dd if=/dev/zero of=ahead bs=8 count=1 conv=notrunc status=none # containerd runs on, by the same clock

echo "no network, no resolv.conf"
start
inside test ! -e /etc/resolv.conf
run_pod early
m expose pod early --type NodePort --port 80 --target-port 8080
read -r ip port < <(m get service early -o 'jsonpath={.spec.clusterIP} {.spec.ports[0].nodePort}{"\n"}')
wait_equal 60 early inside curl -s -m 2 --noproxy "*" "http://$ip/"

echo "systemd-resolved comes"
echo "nameserver 127.0.0.53" >etc/resolv.conf
inside sh -c 'mkdir -p /run/systemd/resolve && echo "nameserver 192.0.2.53" >/run/systemd/resolve/resolv.conf'
run_pod late
check_equal "$(m exec late -- grep nameserver /etc/resolv.conf)" "nameserver 192.0.2.53"

ip link add rough up type veth peer name eth0 netns "$host"
inside ip link set eth0 up
for network in 198.51.100 203.0.113; do
    echo "the network $network.0/24, and the firewall anew"
    ip addr add "$network.1/24" dev rough
    inside ip addr flush dev eth0 scope global
    inside ip addr add "$network.7/24" dev eth0
    inside ip route replace default via "$network.1"
    wait_equal 60 "$network.7" m get node rough -o 'jsonpath={.status.addresses[?(@.type=="InternalIP")].address}'
    load_firewall
    wait_equal 60 early curl -s -m 2 "http://$network.7:$port/"
    wait_equal 60 early m exec late -- timeout 5 wget -qO- "http://$ip/"
    wait_for 60 m exec late -- timeout 5 nc 10.173.0.1 443
done
