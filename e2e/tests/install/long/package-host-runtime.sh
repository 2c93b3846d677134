# With the package installed, the node can still use Debian's containerd: as an external runtime, or in place of the package's.
# That daemon runs on from before the installation until after the purge. $PACKAGE is taken instead of building one.
#
# Tier: long
# Areas: install, pods
# Tools: package, systemd
. "$ROOT/e2e/lib/package.sh"
. "$ROOT/e2e/lib/runtime.sh"
deb=$(package_build)
trap package_finish EXIT
net_begin 1
k() { nk 1 "$@"; }
daemon() { on 1 systemctl show --value -p MainPID -p ActiveState containerd; }
# check_runs CONTAINERD: starts the node, which runs a pod with that version, and cleans up.
check_runs() {
    on 1 systemctl start katena
    wait_contains 180 "containerd://$1" k get nodes -o 'jsonpath={..containerRuntimeVersion}'
    wait_for 60 k get --raw /readyz/kubelet # the Node may have that version from the last start
    on 1 katena image import "$ROOT/build/images/busybox.tar"
    k create secret generic word --from-literal word=secret
    runtime_pod one | k create -f -
    runtime_await_pods
    check_equal "$(k exec one -- env | sed -n 's/^WORD=//p')" secret
    check_contains "$(on 1 katena ctr --version)" "$1"
    k delete pod/one secret/word --timeout 120s
    on 1 systemctl stop katena
}

package_unit 1 containerd ExecStartPre=
package_host_start 1 "bind-address: 10.99.0.1"
wait_for 60 node_started
sed -e '/BinaryName/d; /^root =/d; /^state =/d; /^temp =/d; /^  address =/d; s/"overlayfs"/"native"/' \
    -e "s,$DATA_DIR/cni,/var/lib/katena/cni," "$DATA_DIR/containerd/config.toml" | on 1 tee /etc/containerd/config.toml >/dev/null
on 1 systemctl start containerd
before=$(daemon)
debians=$(containerd --version | grep -oE ' v?[0-9]+\.[0-9]+\.[0-9]+' | sed -n '1s/[ v]//gp')
on 1 dpkg --no-triggers --install "$deb"

echo "the package's containerd"
check_runs "${CONTAINERD_VERSION#v}"
on 1 katena ctr images export --local "$TEST_DIR/pause.tar" katena.local/pause:1

echo "Debian's binaries in its place"
on 1 dpkg-divert --local --rename /usr/lib/katena/libexec/katena/containerd
check_runs "$debians"
on 1 dpkg-divert --rename --remove /usr/lib/katena/libexec/katena/containerd
on 1 katena server --cleanup

echo "Debian's daemon"
on 1 ctr -n k8s.io images import "$TEST_DIR/pause.tar"
on 1 sh -c 'echo "container-runtime-endpoint: /run/containerd/containerd.sock" >>/etc/katena/config.yaml'
check_runs "$debians"

on 1 dpkg --no-triggers --purge katena
on 1 test ! -e /usr/lib/katena
check_equal "$(daemon)" "$before"
