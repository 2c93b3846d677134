# The package's own runtime, on a host that runs Debian's containerd and haproxy for others: the upgrade from 0.11.0, which
# used those packages, the way back, and their removal. $PACKAGE is taken instead of building one.
#
# Tier: long
# Areas: install, pods
# Tools: package, package-0.11.0, systemd
# shellcheck disable=SC2016 # commands of that host's shell
. "$ROOT/e2e/lib/package.sh"
. "$ROOT/e2e/lib/runtime.sh"
old=$(release_package "$RELEASE_STALE_STARTS")
new=$(package_build)
debians=(containerd runc containernetworking-plugins haproxy)
bundle=/usr/lib/katena/libexec
trap package_finish EXIT
net_begin 1
k() { nk 1 "$@"; }
apt_get() { on 1 env DEBIAN_FRONTEND=noninteractive apt-get -y -o Dpkg::Use-Pty=0 -o DPkg::NoTriggers=true "$@"; }
daemons() { on 1 systemctl show --value -p MainPID -p ActiveState containerd haproxy; }
containers() { k get pods "$@" -o 'jsonpath={..containerID} {..restartCount}'; }
await_runtime() { wait_contains 120 "containerd://$1" k get nodes -o 'jsonpath={..containerRuntimeVersion}'; }
await_restarts() { wait_equal 180 "$2 true" k get pod "$1" -o 'jsonpath={..restartCount} {..ready}'; }
start() {
    for name; do runtime_pod "$name"; done | k create -f -
    runtime_await_pods
}
# switch_to PACKAGE CONTAINERD
switch_to() {
    on 1 dpkg --no-triggers --install "$1"
    await_runtime "$2"
    check_serves
    check_equal "$(daemons)" "$others"
}
# By its hostPort, and by the Ingress.
check_serves() {
    for port in 8080 80; do wait_contains 120 root: curl -sm 5 --noproxy '*' "http://10.99.0.1:$port/passwd"; done
}

package_unit 1 containerd ExecStartPre=
package_unit 1 haproxy BindReadOnlyPaths= RuntimeDirectory=haproxy
package_host_start 1 "bind-address: 10.99.0.1"
on 1 systemctl start containerd haproxy
others=$(daemons)
on 1 dpkg --no-triggers --install "$old"
on 1 apt-mark auto "${debians[@]}"
on 1 systemctl start katena
wait_for 180 k wait --for=condition=Ready node/node1
k create secret generic word --from-literal word=secret
wait_for 60 k run web --image katena.local/busybox:1 --overrides '{"spec": {"terminationGracePeriodSeconds": 1, "containers": [{"name": "c",
    "image": "katena.local/busybox:1", "command": ["httpd", "-fh", "/etc"], "ports": [{"containerPort": 80, "hostPort": 8080}]}]}}'
k expose pod web --port 80
k create ingress web --default-backend web:80
start early{1..3}
check_serves
early=(web early{1..3})
before=$(containers "${early[@]}")

echo "the upgrade restarts no container and no other daemon, and leaves nothing to apt autoremove"
switch_to "$new" "${CONTAINERD_VERSION#v}"
runtime_check_pod early1
check_equal "$(containers "${early[@]}")" "$before"
plan=$(apt_get autoremove --simulate -o APT::AutoRemove::SuggestsImportant=true) # the default, but not in container images
for name in "${debians[@]}"; do check_lacks "$plan" "Remv $name "; done

echo "new pods share a shim, which outlives the first of them"
start first
start late
shim=$(runtime_shim first)
k delete pod first
start later
check_equal "$(runtime_shim late) $(runtime_shim later)" "$shim $shim"
runtime_check_pod later

echo "0.11.0 restarts only the containers that were started since"
process=$(runtime_process late)
switch_to "$old" 1.
runtime_check_replaced late "$process" 1
await_restarts later 1
runtime_check_pod late
runtime_check_pod early1
check_equal "$(containers "${early[@]}")" "$before"
k delete pod later --timeout 120s
switch_to "$new" "${CONTAINERD_VERSION#v}"
start again
runtime_check_pod again

echo "without Debian's packages, their containers survive a restart of containerd"
apt_get purge "${debians[@]}"
process=$(on 1 cat /var/lib/katena/containerd/containerd.pid)
on 1 kill "$process"
wait_for 60 on 1 test ! -e "/proc/$process"
wait_for 120 k exec early1 -- true
runtime_check_pod early1
check_serves
check_equal "$(containers "${early[@]}")" "$before"

echo "and can be restarted and deleted"
k exec early2 -- kill 1 || true
await_restarts early2 1
runtime_check_pod early2
runtime_check_shim_death early3
k create ingress other --rule 'other.test/*=web:80,tls'
wait_contains 120 "$bundle/fallback/haproxy" on 1 sh -c 'for pid in $(pidof haproxy); do readlink /proc/$pid/exe; done'
check_serves
check_contains "$(on 1 iptables-save -t nat)" "--dport 8080"
k delete pods --all --timeout 120s
check_output_lacks "--dport 8080" on 1 iptables-save -t nat
wait_equal 120 "" on 1 sh -c 'export CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1; katena ctr containers list -q'
check_output_lacks io.containerd.runtime on 1 cat /proc/mounts
check_no_output on 1 sh -c 'pgrep -a "sleep|httpd|pause" || true'

echo "the purge also ends the shim that containerd 1.6 has left"
on 1 dpkg --no-triggers --purge katena
check_no_output on 1 sh -c 'pgrep -a "containerd|haproxy" || true'
