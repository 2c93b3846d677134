"""Starts the nodes that node.py measures, in namespaces that have their own /run, /var/lib and /var/log."""

import json
import os
import subprocess
from pathlib import Path

ADDRESS = "192.0.2.1"
DATA = "/var/lib/node"
KUBECONFIG = f"{DATA}/kubeconfig"

# The kubelet would set these for the whole host. It is shown files that have the values already.
SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
           "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}
KUBELET = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "failSwapOn": False, "failCgroupV1": False,
           "protectKernelDefaults": True, "containerRuntimeEndpoint": f"unix://{DATA}/containerd/containerd.sock"}


def shell(commands):
    subprocess.run(["sh", "-ec", commands], check=True, stdout=subprocess.DEVNULL)


def spawn(binary, arguments):
    with open(f"/var/log/{Path(binary).name}.log", "a") as log:
        return subprocess.Popen([binary, *arguments.split()], stdout=log, stderr=log, cwd=DATA)


def start_katena(binary, first):
    if first:
        shell(f'mkdir -p {DATA}/images; cp "$IMAGE_ARCHIVE" {DATA}/images/')
    return spawn(binary, f"server --config /dev/null --data-dir {DATA} --node-name bench --protect-kernel-defaults")


def prepare_kubernetes():
    """katena leaves containerd's configuration, the pod network and the images, so that these are the same for both."""
    katena = start_katena(os.environ["KATENA"], first=True)
    shell("timeout 120 sh -c 'until grep -q imported /var/log/katena.log && grep -q \"server: ready\" /var/log/katena.log; do sleep 1; done'")
    katena.terminate()
    katena.wait()
    Path(DATA, "kubelet.json").write_text(json.dumps(KUBELET))
    shell(f"""cd {DATA}; "$KATENA" server --config /dev/null --cleanup --data-dir {DATA} 2>&1; sed -i /BinaryName/d containerd/config.toml
        openssl genrsa -out accounts.key 2048; token=$(openssl rand -hex 16); echo $token,admin,admin,system:masters >tokens
        rm kubeconfig; "$KUBECTL" config set-cluster bench --server https://127.0.0.1:6443 --insecure-skip-tls-verify
        "$KUBECTL" config set-credentials bench --token $token
        "$KUBECTL" config set-context bench --cluster bench --user bench; "$KUBECTL" config use-context bench""")


def start_kubernetes(directory, first):
    if first:
        prepare_kubernetes()
    for name, value in SYSCTLS.items():
        shell(f"file=$(mktemp -p /run); echo {value} >$file; mount --bind $file /proc/sys/{name}")
    shell(f"mkdir -p {DATA}/containerd/state; mount -t tmpfs none {DATA}/containerd/state")
    spawn("containerd", "--config containerd/config.toml --log-level warn")
    spawn(directory / "etcd", "--data-dir etcd")
    spawn(directory / "kube-apiserver", """--etcd-servers http://127.0.0.1:2379 --cert-dir certs --token-auth-file tokens
        --authorization-mode Node,RBAC --service-cluster-ip-range 10.43.0.0/16 --service-account-issuer https://kubernetes.default.svc
        --service-account-key-file accounts.key --service-account-signing-key-file accounts.key""")
    shell("timeout 120 sh -c 'until curl -ksf --noproxy \"*\" https://127.0.0.1:6443/readyz; do sleep 0.1; done'")
    client = f"--kubeconfig {KUBECONFIG}"
    spawn(directory / "kube-controller-manager", f"{client} --leader-elect=false --root-ca-file certs/apiserver.crt")
    spawn(directory / "kube-scheduler", f"{client} --leader-elect=false")
    spawn(directory / "kubelet", f"{client} --hostname-override bench --config kubelet.json")
    spawn(directory / "kube-proxy", f"{client} --hostname-override bench --proxy-mode nftables --conntrack-max-per-core 0")
