# All nodes get other addresses at once, in another network. They find each other, their pods do, and so does a client
# that knows only NODE.local.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--bind-address 0.0.0.0)
net_begin 2
ip addr add 10.98.0.254/24 dev "$NET_SWITCH"
mkdir -p "$(net_dir 2)/images"
cp "$ROOT"/build/images/busybox*.tar "$(net_dir 2)/images/"
net_node_start 1
net_spawn 2 --join https://10.99.0.1:6443 --token "$(in_net 1 "$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
wait_for 60 nk_inside 1 wait --for=condition=Ready node node2
net_who_pod who 2 | nk_inside 1 create -f -
nk_inside 1 create service nodeport who --tcp 80 --node-port 30080
ask() { curl -sf -m 1 --noproxy '*' "http://$1:30080/cgi-bin/who"; }
wait_for 120 ask 10.99.0.1

# resolve NAME: as node 2's host hears it on its link.
resolve() {
    in_net 2 python3 - "$1" <<'PYTHON'
import socket, sys
name = b"".join(bytes([len(label)]) + label.encode() for label in sys.argv[1].split("."))
asker = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
asker.settimeout(2)
asker.sendto(b"\0\7\0\0\0\1" + bytes(6) + name + b"\0\0\1\0\1", ("224.0.0.251", 5353))
print(socket.inet_ntoa(asker.recv(512)[-4:]))
PYTHON
}
wait_equal 30 10.99.0.1 resolve node1.local

# move I ADDRESS
move() {
    printf '%s\n' "addr flush dev eth0" "addr add $2/24 dev eth0" "route add default via 10.98.0.254" | in_net "$1" ip -batch -
}
for i in 1 2; do move "$i" "10.98.0.1$i"; done
TIMEFORMAT="serving again after %1R s"
time {
    wait_equal 60 10.98.0.254 ask 10.98.0.11
    wait_equal 30 "who serves" nk_inside 1 logs who
}
check_equal "$(nk_inside 1 get pod who -o 'jsonpath={.status.containerStatuses[0].restartCount}')" 0
wait_equal 30 10.98.0.11 resolve Node1.local

"$KATENA" kubeconfig --remote --data-dir "$(net_dir 1)" >remote
"$KUBECTL" --kubeconfig remote get --raw /readyz
by_name=("$KUBECTL" --kubeconfig remote --context katena.local)
check_equal "$("${by_name[@]}" config view --minify -o 'jsonpath={.clusters[0].cluster.server}')" https://node1.local:6443
"${by_name[@]}" -s https://10.98.0.11:6443 --tls-server-name node1.local get node node2

echo "an address goes, with all routes, and comes back"
move 1 10.98.0.11
wait_for 60 ask 10.98.0.11

echo "beacons are decoded by a confined process, which ends with the search"
parser() { pgrep -P "$(control_of "$(net_pid 1)")" -x katena-parser; }
privileges() { awk '/^(Uid|CapEff|Seccomp):/ { print $2 }' "/proc/$(parser)/status" | xargs; }
in_net 1 nft 'add table inet apart; add chain inet apart in { type filter hook input priority 0; };
    add rule inet apart in tcp dport 6444 drop; add rule inet apart in tcp sport 6444 drop'
wait_equal 30 "65534 0000000000000000 2" privileges
in_net 1 nft delete table inet apart
wait_for 30 eval '! parser'
