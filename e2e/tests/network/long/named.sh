# Two nodes get other addresses at once where no multicast passes. They find each other by the name that one was given.
# Without one, --join tells where the other is.
#
# Tier: long
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS+=(--bind-address 0.0.0.0 --disable multicast)
net_begin 2
cat >with-hosts <<SH
#!/bin/sh
exec unshare --mount sh -c 'mount --bind "$PWD/hosts" /etc/hosts && exec "\$@"' sh "$KATENA" "\$@"
SH
chmod +x with-hosts
NET_PROGRAMS=([1]=$PWD/with-hosts [2]=$PWD/with-hosts)
live() { nk_inside "$1" get --raw /katena/v1/status | jq .live; }
echo "10.99.0.2 barn.example" >hosts
net_node_start 1
net_spawn 2 --peer-address barn.example --join https://10.99.0.1:6443 \
    --token "$(in_net 1 "$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
wait_equal 60 2 live 2
wait_equal 60 2 live 1

# move I NETWORK
move() {
    printf '%s\n' "addr flush dev eth0" "addr add 10.$2.0.1$1/24 dev eth0" "route add default via 10.$2.0.254" | in_net "$1" ip -batch -
}
for i in 1 2; do move "$i" 98; done
wait_equal 60 1 live 1
wait_for 60 nk_inside 2 create configmap meanwhile
echo "10.98.0.12 barn.example" >hosts
wait_for 120 nk_inside 1 get configmap meanwhile

for i in 1 2; do move "$i" 97; done
wait_equal 60 1 live 1
wait_for 60 nk_inside 2 create configmap later
net_end 2 TERM
net_spawn 2 --join https://10.97.0.11:6443
wait_for 120 nk_inside 1 get configmap later
