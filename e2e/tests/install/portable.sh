# The portable archive on a host that has nothing but busybox: a privileged pod, without a C library, users, CAs or time zones.
#
# Tier: full
# Areas: install
# Tools: portable
# shellcheck disable=SC2016 # commands of that host's shell
. "$ROOT/e2e/lib/portable.sh"
mkdir given
tar -C given --strip-components=1 --one-top-level=archive -xf "$(portable_for_tests portable)"
portable_workload >given/workload.yaml
portable_host_start
address=$(k get pod host -o 'jsonpath={.status.podIP}')
install=/given/archive/install.sh

echo "what cannot be done is refused, and nothing is installed"
refusals=$(on_host "
    refuse() { if env \"\$@\" 2>&1; then echo ACCEPTED; fi; }
    refuse K3S_URL=https://127.0.0.1:1 K3S_TOKEN=x $install --tls-san x.example
    refuse INSTALL_K3S_EXEC=worker $install
    refuse INSTALL_K3S_VERSION=v1.31.4+k3s1 $install
    refuse INSTALL_K3S_TYPO=1 $install
    refuse CONTAINERD_HTTP_PROXY=http://127.0.0.1:1 $install
    refuse INSTALL_K3S_TYPE=notify $install
    refuse INSTALL_K3S_SKIP_ENABLE= $install
    refuse $install --no-such-option
    refuse sh <$install
    mkdir -p /etc/rancher/k3s; touch /etc/rancher/k3s/config.yaml; refuse $install; rm -r /etc/rancher
    find /opt -mindepth 1 -exec echo ACCEPTED {} +")
check_lacks "$refusals" ACCEPTED
for reason in "only for servers" "cannot run as a service" "INSTALL_K3S_VERSION selects" "TYPO is unknown" \
    "no variables of its own" "does not notify" "neither systemd nor OpenRC" no-such-option "downloads nothing" "copy it to /etc/katena"; do
    check_contains "$refusals" "$reason"
done

echo "K3S_URL installs an agent, an upgrade keeps it one, and it has its own uninstaller"
on_host "K3S_URL=https://127.0.0.1:1 K3S_TOKEN=a-long-enough-token $install --node-name till; $install"
check_equal "$(on_host 'ls /opt/katena/services; . /opt/katena/services/*; . $environment_file; echo $arguments $K3S_URL' | xargs)" \
    "katena-agent agent --node-name till https://127.0.0.1:1"
check_fails "katena-agent-uninstall.sh first" on_host "$install server"
check_no_output on_host 'katena-agent-uninstall.sh; find /opt /usr/local/bin -mindepth 1'

echo "the installer needs only a shell, and every binary runs"
on_host "PATH=/nowhere K3S_NODE_NAME=bare HTTP_PROXY= NO_PROXY='a \"b\" \$c' INSTALL_K3S_EXEC=\"server --node-label 'a=b'\" $install --tls-san x.example"
check_equal "$(on_host '. /opt/katena/services/katena; . $environment_file; echo $arguments; echo "$NO_PROXY"; stat -c %a $environment_file')" \
    "$(printf '%s\n' "server --node-label a=b --tls-san x.example" 'a "b" $c' 600)"
check_no_output on_host 'for file in /opt/katena/libexec/*/*; do
    $file --version >/dev/null 2>&1 || [ $? -lt 126 -o $? = 255 ] || echo $file; done'

echo "pods, a Service, DNS, a host port and an Ingress"
on_host '. /opt/katena/services/katena; set -a; . $environment_file; setsid katena $arguments >/log 2>&1 & echo $! >/pid'
wait_for 120 on_host 'grep "server: ready" /log'
on_host katena check
on_host kubectl create -f /given/workload.yaml
portable_serves "$address"
check_equal "$(on_host 'kubectl get nodes -l a=b -o name; kubectl exec web -- cat /proc/1/environ | grep -c "/opt/katena\|LD_" || true')" $'node/bare\n0'
check_equal "$(on_host 'stat -c %u /proc/$(pidof haproxy)')" 65534

echo "the runtime is the pinned one, and is listed with the other contents"
check_equal "$(on_host 'kubectl get node bare -o jsonpath={..containerRuntimeVersion}')" "containerd://${CONTAINERD_VERSION#v}"
contents=$(jq -r '.packages[].externalRefs[].referenceLocator' given/archive/share/doc/katena.spdx.json)
for part in "containerd/v2@$CONTAINERD_VERSION" "runc@$RUNC_VERSION" "plugins@$CNI_PLUGINS_VERSION" grpc@v stdlib@1 debian/{haproxy,glibc}@; do
    check_contains "$contents" "/$part"
done

echo "pods share a shim, and after its death each runs once"
on_host 'kubectl run second --image katena.local/nginx:1 --command -- sleep 4321; kubectl wait --for condition=Ready pod/second --timeout 120s'
check_equal "$(on_host 'pidof containerd-shim-runc-v2 | wc -w')" 1
on_host 'kill -KILL $(pidof containerd-shim-runc-v2)'
wait_equal 120 "1 1 true true" on_host 'kubectl get pods -o "jsonpath={..restartCount} {..ready}"'
check_equal "$(on_host 'ps | grep -c "[s]leep 4321"')" 1
portable_serves "$address"

echo "the bundled CAs are trusted"
on_host 'sed /certificate-authority-data/d /var/lib/katena/kubeconfig >/without-ca'
check_fails certificate on_host katena node list --kubeconfig /without-ca
on_host 'sed -n "s/.*certificate-authority-data: //p" /var/lib/katena/kubeconfig | head -1 | base64 -d >>/opt/katena/share/katena/ca-certificates.crt
    katena node list --kubeconfig /without-ca; KUBECONFIG=/without-ca kubectl get nodes'

echo "an upgrade keeps the settings and the pods"
before=$(on_host 'pidof nginx; cat /opt/katena/services/katena /etc/katena/katena.env | sort')
echo next-1 >given/archive/release
on_host "$install; kill -USR2 \$(cat /pid)"
wait_equal 120 2 on_host 'grep -c "server: ready" /log'
check_equal "$(on_host 'ls /opt/katena/releases; grep -l "/opt/katena.*deleted" /proc/$(cat /pid)/maps /proc/$(pidof containerd)/maps || true')" next-1
portable_serves "$address"
check_equal "$(on_host 'pidof nginx; cat /opt/katena/services/katena /etc/katena/katena.env | sort')" "$before"
on_host test -e /var/lib/katena/images/katena-sample.tar

echo "the uninstaller leaves nothing"
on_host 'kill $(cat /pid); while [ -e /proc/$(cat /pid) ]; do sleep 0.1; done; katena-uninstall.sh'
check_equal "$(on_host 'pidof nginx haproxy containerd containerd-shim-runc-v2 || true
    find /opt /usr/local/bin -mindepth 1; find /etc /run /var -name "*katena*"; ls /sys/class/net' | xargs)" "eth0 lo"
