# The life of box.sh in a box that has Debian's Docker, and a container of it, before katena comes. Sourced, not run.
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/box.sh"

BOX_PHASES=(vm_boot docker_begin box_install docker_beside box_reload box_switch_off box_switch_on docker_beside
    docker_purge box_nothing_left)

docker_processes() {
    vm 'systemctl show --value --property=MainPID docker containerd; docker inspect --format "{{.State.Pid}}" web'
}

docker_rules() {
    vm '{ iptables-save; ip6tables-save; } | grep -E "^(-A|:)" | sed "s/ \[.*//" | sort'
}

# By its published port, and from within by way of the host.
docker_serves() {
    vm_wait 'timeout 20 docker exec web wget -qO- 172.17.0.1:8080 | grep Hello'
    check_contains "$(vm busybox wget -qO- 127.0.0.1:8080)" Hello
}

docker_begin() {
    vm 'docker load --quiet --input /image.tar; docker run --detach --name web --restart always --publish 8080:80 katena.local/nginx:1'
    docker_serves
    rules=$(docker_rules)
    check_contains "$rules" ":FORWARD DROP"
}

# Docker refuses to forward what it does not know, and goes on doing so. Pods reach each other all the same.
docker_beside() {
    local service
    docker_rules | sort >rules-now
    check_no_output comm -23 <(sort <<<"$rules") rules-now
    docker_serves
    service=$(vm katena kubectl --namespace katena-demo get service hello --output 'jsonpath={.spec.clusterIP}')
    vm_wait "timeout 20 katena kubectl exec shop -- wget -qO- $service | grep Hello"
}

# Afterwards Docker's own traces are taken away, so that all which is left is katena's.
docker_purge() {
    local before
    before=$(docker_processes)
    box_purge
    check_equal "$(docker_processes)" "$before"
    check_equal "$(docker_rules)" "$rules"
    docker_serves
    vm 'docker rm --force web; systemctl stop docker.socket docker; ip link del docker0
        umount /run/docker/netns/* 2>/dev/null || true
        for table in "ip filter" "ip nat" "ip6 filter" "ip6 nat"; do nft destroy table $table; done'
}
