# flannel-backend: wireguard-native with Debian's kernel: two servers and an agent, each in a network namespace of one
# machine. kubectl is costly there, so the pods ping each other by themselves.
#
# Tier: release
# Areas: network
# Tools: vm-debian12
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/box.sh"
VM_LOG='tail -n 15 /node?.log; for i in 1 2 3; do ip netns exec n$i wg; ip -n n$i route; done'
trap vm_finish EXIT

box_root bookworm-network "systemctl disable katena"
for i in 1 2; do install -D "$ROOT/build/images/busybox.tar" -t "root/node$i/images"; done
vm_begin root
rm -rf --one-file-system root
vm_boot
vm 'ip link add switch up type bridge
    for i in 1 2 3; do
        ip netns add n$i
        ip link add port$i up master switch type veth peer name eth0 netns n$i
        printf "%s\n" "addr add 10.99.0.$i/24 dev eth0" "link set lo up" "link set eth0 up" "route add default via 10.99.0.254" |
            ip -n n$i -batch -
    done
    nft "table bridge switch { counter plain {}; chain count { type filter hook forward priority 0;
        ip daddr 10.42.0.0/16 counter name plain; }; chain cut { type filter hook forward priority 1; }; }"'

kubectl_1="nsenter --net=/run/netns/n1 katena kubectl --kubeconfig /node1/kubeconfig"
# start I ROLE OPTION...
start() {
    vm "nsenter --net=/run/netns/n$1 katena $2 --data-dir /node$1 --node-name node$1 --disable dns,ingress,metrics ${*:3} \
        >>/node$1.log 2>&1 & echo \$! >/node$1.pid"
}
start_server() { start "$1" server --bind-address "10.99.0.$1" --flannel-backend wireguard-native "${@:2}"; }
token() { vm "nsenter --net=/run/netns/n1 katena token create --data-dir /node1 $*" | tail -1; }
# routed I NETWORK INTERFACE
routed() { vm_wait "ip -n n$1 route show 10.42.$2.0/24 | grep 'dev $3'"; }
peers() { vm_wait "[ \$(ip netns exec n$1 wg show all peers | wc -l) = $2 ]"; }
# From the pod on node 1 to that on node 2, with packets that are larger than the MTU.
reaches() { vm 'nsenter --net --target "$(grep -lzx "600[1]" /proc/[0-9]*/cmdline | cut -d / -f 3)" ping -qc 3 -w 20 -s 3000 10.42.1.2'; }

echo "an agent follows its server"
start_server 1
vm_wait 'grep "server: ready" /node1.log'
start 2 agent --server https://10.99.0.1:6443 --token "$(token --agent)"
routed 1 1 katenaw
routed 2 0 katenaw
for i in 1 2; do
    vm "$kubectl_1 run pod$i --image katena.local/busybox:1 --overrides '{\"spec\": {\"nodeName\": \"node$i\"}}' -- sleep 600$i"
done
vm_wait 'grep -qzx "600[1]" /proc/[0-9]*/cmdline && ip netns exec n1 ping -c 1 -W 1 10.42.1.2'
reaches

echo "the traffic goes on while katena does not run"
vm 'kill $(cat /node[12].pid)'
vm_wait '! grep -q "^katena" /proc/[0-9]*/comm'
reaches
start_server 1
start 2 agent

echo "a server joins"
vm_wait '[ "$(grep -c "server: ready" /node1.log)" = 2 ]'
start_server 3 --join https://10.99.0.1:6443 --token "$(token)"
routed 3 0 katenaw
routed 3 1 katenaw
peers 2 2

echo "the port is blocked, and then open again"
vm 'nft add rule bridge switch cut udp dport 51820 drop'
routed 1 1 katenat
routed 2 0 katenat
reaches
vm 'nft flush chain bridge switch cut'
routed 1 1 katenaw
routed 2 0 katenaw
reaches
check_contains "$(vm nft list counter bridge switch plain)" "packets 0 "

echo "the agent is removed"
vm "$kubectl_1 delete node node2"
peers 1 1
peers 3 1
