# A node shares its host with Debian's ufw, firewalld, NetworkManager, systemd-networkd, systemd-resolved, wg-quick and Docker.
# After a boot with them, and after each of their everyday operations, a fixed matrix of connections works, the firewall
# still denies what it did, and the Nodes have their addresses and no fault. PHASES selects among `networkd NetworkManager`.
#
# Tier: release
# Areas: network
# Tools: runtime, vm-shared-host
# shellcheck disable=SC2016,SC2317 # commands of the machine's shell; the phases are called by their names
. "$ROOT/e2e/lib/shared_host.sh"
read -r -a phases <<<"${PHASES:-networkd NetworkManager}"
declare -A UNITS=([networkd]='systemd-networkd systemd-resolved ufw docker' [NetworkManager]='NetworkManager firewalld wg-quick@wg0')
declare -A RESOLV_CONF=([networkd]=/run/systemd/resolve/stub-resolv.conf [NetworkManager]=/run/NetworkManager/resolv.conf)
OPEN_TO=host # who may reach a port of the host for which the firewall has no rule

# The firewalls have the ports open that the manual names for nodes and the ingress.
configure_programs() {
    printf '%s\n' '[Match]' Name=eth0 '[Network]' DHCP=ipv4 | shared_write /etc/systemd/network/lan.network
    printf '%s\n' '[connection]' id=lan type=ethernet interface-name=eth0 '[ipv4]' method=auto '[ipv6]' method=link-local |
        shared_write /etc/NetworkManager/system-connections/lan.nmconnection 600
    shared_in_root 'ufw allow 80,443,6443,6444/tcp
        sed -i s/^ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf
        firewall-offline-cmd --add-port=80/tcp --add-port=443/tcp --add-port=6443-6444/tcp
        umask 077
        near=$(wg genkey) far=$(wg genkey)
        printf "%s\n" "[Interface]" "PrivateKey = $near" "Address = 10.2.0.2/32" "[Peer]" "PublicKey = $(echo "$far" | wg pubkey)" \
            "Endpoint = 198.51.100.1:51830" "AllowedIPs = 0.0.0.0/0" >/etc/wireguard/wg0.conf
        printf "%s\n" "[Interface]" "PrivateKey = $far" "ListenPort = 51830" "[Peer]" "PublicKey = $(echo "$near" | wg pubkey)" \
            "AllowedIPs = 10.2.0.2/32" >/test/vpn.conf' >configure.log 2>&1 || fail "$(tail configure.log)"
}

# Prints the command that prepares the next boot for a phase.
choose() {
    echo "$(shared_enable "${UNITS[$1]}"); ln -sf ${RESOLV_CONF[$1]} /etc/resolv.conf"
}

# holds [SECONDS]: the node has so long to repair what a program has broken.
holds() {
    shared_connects "${1:-30}"
    check_equal "$(shared_port_reached_by)" "$OPEN_TO"
    wait_equal 300 '6 hops work' shared_self_test
    wait_equal 300 $'node1 10.99.0.1\nnode2 10.99.0.2' shared_nodes
}

announce() { echo "$((SECONDS - began)) s: $*"; }

# step COMMAND
step() {
    announce "$1"
    vm "$1"
    holds
}

# step_with_lease COMMAND: for one that may return before the program has configured the interface again.
step_with_lease() {
    announce "$1"
    vm "grep -c DHCPACK /run/dhcp.log >/run/leases; $1"
    vm_wait '[ "$(grep -c DHCPACK /run/dhcp.log)" -gt "$(cat /run/leases)" ] && ip route show default | grep "via 10.99.0.254"'
    holds
}

containers() { vm 'pgrep -xf "sleep 86400|httpd -f -p 0.0.0.0:80 -h /www"'; }

boot() {
    announce "a boot with ${UNITS[$phase]}"
    vm_boot
    # One at a time: for several units, it succeeds if any is active.
    vm "for unit in ${UNITS[$phase]}; do systemctl is-active \$unit >/dev/null || { echo \$unit does not run; exit 1; }; done"
    holds 300
    booted_containers=$(containers)
}

# No operation has restarted a pod.
switch_off() {
    check_equal "$(containers)" "$booted_containers"
    vm_power_button
}

# What the administrator denies explicitly stays denied. This also shows that the matrix and the Node's condition can fail.
explicit_rule() {
    local rule='route deny proto tcp from 10.42.0.0/24 to 10.42.1.0/24'
    announce "ufw $rule"
    vm "ufw $rule"
    wait_contains 600 'chain ip filter ufw-user-forward` drops the packets' shared_nodes
    check_fails "a Service on the other node" shared_connects 0
    step "ufw route delete ${rule#route }"
}

phase_networkd() {
    RESOLVER=254 SOURCE=10.99.0.1 DOCKER=''
    boot
    DOCKER=yes
    vm 'docker load --quiet --input /test/busybox.tar'
    step 'docker run --detach --restart always --stop-timeout 0 --publish 8080:81 --volume /test/www:/www katena.local/busybox:1 httpd -f -p 0.0.0.0:81 -h /www'
    step 'ufw reload'
    OPEN_TO='host lan pod' step 'ufw disable'
    step 'ufw --force enable'
    explicit_rule
    step 'systemctl restart docker'
    step_with_lease 'networkctl reconfigure eth0'
    step_with_lease 'systemctl restart systemd-networkd'
    step_with_lease 'networkctl down eth0; networkctl up eth0'
    RESOLVER=53 step 'resolvectl dns eth0 10.99.0.53'
    step 'resolvectl revert eth0'
    step 'systemctl restart systemd-resolved'
    RESOLVER=53
    step_with_lease 'printf "%s\n" DNS=10.99.0.53 "[DHCPv4]" UseDNS=no >>/etc/systemd/network/lan.network; networkctl reload'
    # This time the pods, Docker's container and the firewall all start together.
    switch_off
    boot
}

phase_NetworkManager() {
    RESOLVER=254 SOURCE=10.2.0.2 DOCKER=''
    boot
    step 'firewall-cmd --reload'
    step 'firewall-cmd --complete-reload'
    step 'systemctl restart firewalld; firewall-cmd --state' # its unit is active before it has loaded its rules
    SOURCE=10.99.0.1 step 'wg-quick down wg0'
    step 'wg-quick up wg0' # now its routing rules come before the node's
    step_with_lease 'systemctl restart NetworkManager'
    step_with_lease 'nmcli connection down lan; nmcli connection up lan'
    # After a longer outage, the node has to come back from the address of the tunnel.
    vm 'journalctl --unit=katena --lines=1 --cursor-file=/run/cursor >/dev/null; nmcli connection down lan'
    vm_wait 'journalctl --unit=katena --after-cursor="$(cat /run/cursor)" | grep "address changed to 10.2.0.2"'
    step_with_lease 'nmcli connection up lan'
    RESOLVER=53 step 'nmcli device modify eth0 ipv4.ignore-auto-dns yes ipv4.dns 10.99.0.53'
}

trap vm_finish EXIT
began=$SECONDS
shared_root
configure_programs
shared_in_root "$(choose "${phases[0]}")"
vm_begin root
rm -rf --one-file-system root
for phase in "${phases[@]}"; do
    if vm_running; then
        vm "$(choose "$phase")"
        switch_off
    fi
    "phase_$phase"
done
switch_off
