"""The clusters on which scenarios run. Each has one node for pods, named `node`.

    KATENA        the program
    TWIN_IMAGES   a directory with the images
    KUBERNETES    a directory with etcd, kube-apiserver, kube-controller-manager and kubelet
    RUNTIME       the libexec directory of katena's archive, whose containerd and CNI plugins Kubernetes uses
"""

import base64
import json
import os
import re
import uuid
from typing import ClassVar

from hosts import NODE_ADDRESS, TEST_ADDRESS, Host, Machine, shell, until

from api import Client

# What is done to katena, and what is done to Kubernetes for the same outcome.
DISTURBANCES = {"none": "none", "restart": "restart", "kill": "restart", "kill-kubelet": "restart", "kill-control": "none",
                "containerd": "containerd", "reboot": "reboot"}
DATA = "/var/lib/katena"


class Cluster:
    """down() begins a disturbance, and up() ends it. In between, the affected process is stopped or gone."""

    def __init__(self, work, api_address):
        self.node, self.control_plane, self.api = Machine(work / "node"), Host(work / "control-plane"), Client(api_address)
        self.victim = None

    def power_off(self):
        self.node.power_off()
        self.control_plane.power_off()

    def pause(self, host, pid):
        self.victim = host, pid
        host.run(f"kill -STOP {pid}")

    def kill_victim(self):
        host, pid = self.victim
        host.end(pid, "KILL")


class Server(Cluster):
    manifests = "lib/katena/pod-manifests"

    def __init__(self, work, api_address=NODE_ADDRESS):
        super().__init__(work, api_address)
        shell(f"mkdir -p {self.node.disk}/lib/katena/images; cp $TWIN_IMAGES/*.tar {self.node.disk}/lib/katena/images/")

    def start(self):
        self.node.power_on()
        self.start_node()
        self.log_in(self.node)

    def start_node(self):
        self.node.spawn("katena", f"$KATENA server --node-name node --bind-address {NODE_ADDRESS} --kubelet-arg max-pods=250")

    def log_in(self, host):
        config = until((host.disk / "lib/katena/kubeconfig").read_text, 600)
        parts = (base64.b64decode(re.search(f"client-{part}-data: *(.*)", config)[1]) for part in ("certificate", "key"))
        (host.disk / "client.pem").write_bytes(b"\n".join(parts))
        self.api.tls.load_cert_chain(host.disk / "client.pem")
        self.api.await_ready()

    def down(self, how):
        first = self.node.pid_of("katena")
        if how in ("restart", "kill"):
            self.node.end(first, "TERM" if how == "restart" else "KILL")
        elif how.startswith("kill-"):
            self.pause(self.node, self.node.run(f"pgrep -P {first} -x katena-{how.removeprefix('kill-')}"))
        elif how == "containerd":
            self.pause(self.node, self.node.run(f"cut -d' ' -f1 {DATA}/containerd/containerd.pid"))
        elif how == "reboot":
            self.node.power_off()

    def up(self, how):
        if how == "reboot":
            self.node.power_on()
        if how in ("restart", "kill", "reboot"):
            self.start_node()
        elif how != "none":
            self.kill_victim()


class Agent(Server):
    """Its server runs no pods. `kill-control` kills that server, and `kill-kubelet` the agent, which is one process."""

    def __init__(self, work):
        super().__init__(work, TEST_ADDRESS)

    def start(self):
        self.control_plane.power_on()
        self.start_server()
        self.log_in(self.control_plane)
        self.token = self.control_plane.run(f"$KATENA token create --agent --data-dir {DATA} --node-label katena.io/allow-static-pods=true 2>/dev/null").split()[-1]
        self.node.power_on()
        self.start_node()

    def start_server(self):
        self.control_plane.spawn("server", f"$KATENA server --node-name server --control-plane-only --bind-address {TEST_ADDRESS}")

    def start_node(self):
        self.node.spawn("katena", f"""$KATENA agent --node-name node --server https://{TEST_ADDRESS}:6443 --token {self.token}
            --kubelet-arg max-pods=250""")

    def down(self, how):
        if how == "kill-control":
            self.control_plane.end(self.control_plane.pid_of("server"), "KILL")
        else:
            super().down("kill" if how == "kill-kubelet" else how)

    def up(self, how):
        if how == "kill-control":
            self.start_server()
        else:
            super().up("kill" if how == "kill-kubelet" else how)


class Kubernetes(Cluster):
    """Its settings are the defaults, except where k3s has others, or where a recording would take too long."""

    manifests = "lib/kubelet/manifests"
    SOCKET = "/run/containerd/containerd.sock"
    KUBELET: ClassVar = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "failSwapOn": False, "failCgroupV1": False,
        "protectKernelDefaults": True, "containerRuntimeEndpoint": f"unix://{SOCKET}", "makeIPTablesUtilChains": False,
        "clusterDNS": ["10.43.0.10"], "clusterDomain": "cluster.local", "maxPods": 250, "staticPodPath": f"/var/{manifests}",
        "volumePluginDir": "/var/lib/kubelet/volumeplugins", "authorization": {"mode": "AlwaysAllow"},
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
        "imageGCHighThresholdPercent": 100, "evictionHard": {"nodefs.available": "1%"},
        "syncFrequency": "10s", "volumeStatsAggPeriod": "10s", "fileCheckFrequency": "5s",
        "eventRecordQPS": 500, "eventBurst": 1000, "kubeAPIQPS": 500, "kubeAPIBurst": 1000}
    # The kubelet would set these for the whole host. It is shown files that have the values already.
    SYSCTLS: ClassVar = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
               "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}
    NETWORK: ClassVar = {"cniVersion": "0.4.0", "name": "pods", "plugins": [
        {"type": "bridge", "bridge": "cni0", "isGateway": True, "hairpinMode": True, "ipam": {
            "type": "host-local", "dataDir": "/run/cni", "ranges": [[{"subnet": "10.42.0.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}},
        {"type": "portmap", "capabilities": {"portMappings": True}}]}
    CONTAINERD = """version = 3
        disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
        [plugins."io.containerd.cri.v1.images"]
        use_local_image_pull = true
        pinned_images.sandbox = "katena.local/twin-pause:1"
        [plugins."io.containerd.cri.v1.runtime"]
        restrict_oom_score_adj = true
        stats_collect_period = "24h"
        cni.bin_dirs = ["{runtime}/cni"]
        cni.conf_dir = "/var/lib/net.d"
        """
    CONTROLLERS = ("serviceaccount", "root-ca-cert-publisher", "endpointslice", "persistentvolume-binder", "job")

    def __init__(self, work):
        super().__init__(work, TEST_ADDRESS)
        token = uuid.uuid4().hex
        self.api.headers = {"Authorization": f"Bearer {token}"}
        kubeconfig = json.dumps({
            "clusters": [{"name": "c", "cluster": {"server": f"https://{TEST_ADDRESS}:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "c", "user": {"token": token}}], "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]})
        for directory in ("lib/net.d", self.manifests):
            (self.node.disk / directory).mkdir(parents=True)
        files = {"kubeconfig": kubeconfig, "kubelet.json": json.dumps(self.KUBELET), "net.d/pods.conflist": json.dumps(self.NETWORK),
                 "containerd.toml": self.CONTAINERD.format(runtime=os.environ["RUNTIME"])}
        for name, text in files.items():
            (self.node.disk / "lib" / name).write_text(text)
        (self.control_plane.disk / "lib/kubeconfig").write_text(kubeconfig)
        (self.control_plane.disk / "lib/tokens").write_text(f"{token},admin,admin,system:masters\n")

    def start(self):
        host = self.control_plane
        host.power_on()
        host.run("openssl ecparam -genkey -name prime256v1 -noout -out /var/lib/accounts.key")
        host.spawn("etcd", "$KUBERNETES/etcd --data-dir /run/etcd")
        host.spawn("apiserver", f"""$KUBERNETES/kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir /var/lib/certs
            --advertise-address {TEST_ADDRESS} --token-auth-file /var/lib/tokens --authorization-mode AlwaysAllow --allow-privileged
            --service-cluster-ip-range 10.43.0.0/16 --service-account-issuer https://kubernetes.default.svc.cluster.local
            --service-account-key-file /var/lib/accounts.key --service-account-signing-key-file /var/lib/accounts.key
            --kubelet-preferred-address-types InternalIP""")
        self.boot()
        self.node.run(f"for image in $TWIN_IMAGES/*.tar; do $RUNTIME/katena/ctr -a {self.SOCKET} -n k8s.io images import --local $image; done")
        self.api.await_ready()
        host.spawn("manager", f"""$KUBERNETES/kube-controller-manager --kubeconfig /var/lib/kubeconfig --leader-elect=false --secure-port 0
            --root-ca-file /var/lib/certs/apiserver.crt --kube-api-qps 200 --kube-api-burst 400 --controllers {','.join(self.CONTROLLERS)}
            --flex-volume-plugin-dir /run/flex""")
        self.start_kubelet()

    def boot(self):
        self.node.power_on()
        for name, value in self.SYSCTLS.items():
            self.node.run(f"file=$(mktemp -p /run); echo {value} >$file; mount --bind $file /proc/sys/{name}")
        self.start_containerd()

    def start_containerd(self):
        self.node.spawn("containerd", "PATH=$RUNTIME/katena:$PATH containerd --config /var/lib/containerd.toml --log-level warn")
        self.node.run(f"until $RUNTIME/katena/ctr -a {self.SOCKET} version; do sleep 0.2; done")

    def start_kubelet(self):
        self.node.spawn("kubelet", f"""$KUBERNETES/kubelet --kubeconfig /var/lib/kubeconfig --config /var/lib/kubelet.json
            --hostname-override node --node-ip {NODE_ADDRESS}""")

    def down(self, how):
        if how == "restart":
            self.node.end(self.node.pid_of("kubelet"), "KILL")
        elif how == "containerd":
            self.pause(self.node, self.node.pid_of("containerd"))
        elif how == "reboot":
            self.node.power_off()

    def up(self, how):
        if how == "containerd":
            self.kill_victim()
            self.start_containerd()
        if how == "reboot":
            self.boot()
        if how in ("restart", "reboot"):
            self.start_kubelet()


CLUSTERS = {"server": Server, "agent": Agent, "kubernetes": Kubernetes}
