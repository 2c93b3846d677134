# What the tests of floating addresses share: dual-stack nodes that listen at all addresses. The test is their client,
# and reaches no address but through the switch.
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
VIP=10.99.0.100
VIP6=fd00:99::100

# vip_begin COUNT
vip_begin() {
    local i
    net_begin "$1"
    ip link set "$NET_SWITCH" address 02:00:00:00:00:fe # else it takes that of one of its ports
    ip addr add fd00:99::fe/64 dev "$NET_SWITCH" nodad
    for i in $(seq "$1"); do in_net "$i" ip addr add "fd00:99::$i/64" dev eth0 nodad; done
    # shellcheck disable=SC2034 # net_spawn reads it
    NET_OPTIONS=(--bind-address :: --cluster-cidr "10.42.0.0/16,fd00:42::/56")
}

# vip_join I [OPTION...]: starts node I, which joins through the virtual IP.
vip_join() {
    net_spawn "$@" --join "https://$VIP:6443" --token "$(in_net 1 "$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
    wait_for 120 grep -q "server: ready" "node$1.log"
}

# holders ADDRESS: the numbers of the nodes that have it.
holders() {
    local i found=()
    for i in $(seq "$NET_COUNT"); do
        [ -z "$(in_net "$i" ip -o addr show to "$1")" ] || found+=("$i")
    done
    echo "${found[*]}"
}

# has_one_holder ADDRESS [I]: and it is not node I.
has_one_holder() {
    [[ $(holders "$1") =~ ^[0-9]$ && ${BASH_REMATCH[0]} != "${2:-}" ]]
}

# api_at HOST: with a certificate that is valid for it.
api_at() {
    curl -gsf -m 2 --noproxy '*' --cacert "$(net_dir 1)/pki/ca.crt" "https://$1:6443/readyz" "${@:2}"
}

vip_serves() {
    api_at "$VIP" && api_at "[$VIP6]"
}

# vip_restart I [OPTION...]
vip_restart() {
    local before
    before=$(grep -c "server: ready" "node$1.log")
    net_spawn "$@"
    wait_equal 120 $((before + 1)) grep -c "server: ready" "node$1.log"
}
