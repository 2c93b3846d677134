# The portable archive and the container image on Debian 13, with systemd, cgroup v2 and Docker. Its libraries, containerd and
# iptables are other ones than the archive's.
#
# Tier: release
# Areas: install
# Tools: vm-debian13
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/box_portable.sh"

make_disk() {
    portable_root trixie-docker
    cp "$(portable_for_tests image)" root/root/image.tar
    vm_begin root
    rm -rf --one-file-system root
}

install_archive() {
    vm 'K3S_NODE_NAME=edge K3S_TOKEN=a-secret-of-the-test /root/archive/install.sh'
    check_equal "$(vm 'systemctl is-enabled katena; katena kubectl get --raw /readyz')" $'enabled\nok'
}

only_own_files() {
    check_equal "$(vm "for pid in $(portable_node_pid) \$(cat /var/lib/katena/containerd/*.pid) \$(pidof haproxy); do
        grep -o ' /.*\.so.*' /proc/\$pid/maps; done | cut -d/ -f2,3 | sort -u")" opt/katena
}

in_docker() {
    local image
    image=$(vm docker load --quiet --input /root/image.tar)
    vm "docker run -d --name katena --hostname katena --privileged --stop-timeout 90 -v katena:/var/lib/katena \
        -p 127.0.0.1:6443:6443 ${image##* }"
    vm_wait 'docker logs katena 2>&1 | grep "server: ready" || { docker logs katena; false; }'
    check_contains "$(vm docker exec katena katena demo)" "Hello from a pod"
    vm 'docker exec katena cat /var/lib/katena/kubeconfig >/root/kubeconfig
        /root/archive/libexec/katena/kubectl --kubeconfig /root/kubeconfig get node katena'
    check_equal "$(vm 'docker stop katena >/dev/null; docker inspect --format "{{.State.ExitCode}}" katena; pidof nginx || true')" 0
    check_contains "$(vm docker logs katena)" "terminating its pods"
}

# The container is its server.
install_agent() {
    vm docker start katena
    vm_wait docker exec katena katena upgrade finish
    check_contains "$(vm 'K3S_URL=https://127.0.0.1:6443 K3S_TOKEN=$(docker exec katena katena token create --agent | tail -1) \
        /root/archive/install.sh --node-name till --node-ip 172.17.0.1')" "the agent is connected"
    check_equal "$(vm 'systemctl is-enabled katena-agent; systemctl is-active katena-agent')" $'enabled\nactive'
    vm docker exec katena katena kubectl wait --for=condition=Ready node/till --timeout 10m
}

portable_life make_disk vm_boot install_archive portable_pods only_own_files "portable_upgrade journalctl --unit=katena" \
    portable_uninstall in_docker install_agent
