"""What a container finds: variables, names, namespaces, users and cgroups. Also images, logs and admission by the node."""

import glob
import socket
from pathlib import Path

from hosts import NODE_ADDRESS, TEST_ADDRESS
from play import Stop, scenario
from spec import container, limits, sidecar

NAMES = "hostname; hostname -f; grep -v '^#' /etc/hosts | grep . | sed s/$(hostname -i)/ADDRESS/; sort /etc/resolv.conf"
PROCESS = "id; grep -E 'CapEff|CapBnd|NoNewPrivs|Seccomp:|Umask' /proc/self/status"


def inspect(t, *containers, script, **members):
    """A pod whose running containers each run the script, after the disturbance."""
    t.pod(*containers, **members)
    t.see("created")
    t.disturb()
    for name in t.running():
        t.note(name, t.output(name, script))


@scenario()
def variables(t):
    t.create("ConfigMap", "m", data={"A": "from the map", "B": "b"})
    t.create("Service", "shop", spec={"ports": [{"name": "web", "port": 80}]})
    env = {"A": "$(NAME)-$$(NAME)-$(ABSENT)-$(M_B)", "LIMIT": {"resourceFieldRef": {"resource": "limits.cpu", "divisor": "1m"}},
           "HOST": {"fieldRef": {"fieldPath": "status.hostIPs"}}, "LABEL": {"fieldRef": {"fieldPath": "metadata.labels['app']"}},
           "OPTIONAL": {"secretKeyRef": {"name": "absent", "key": "a", "optional": True}}}
    inspect(t, container("app", env=env, envFrom=[{"configMapRef": {"name": "m"}, "prefix": "M_"}], workingDir="/new",
                         resources={"limits": {"cpu": "500m"}, "requests": {"cpu": "1m"}}), enableServiceLinks=True,
            script="env | sed -E 's/10[.]43[.][0-9.]+/SERVICE/' | sort")


@scenario(sources="mirror_pod")
def variables_from_file(t):
    source = {"fileKeyRef": {"volumeName": "e", "path": "env", "key": "A"}}
    inspect(t, container("app", env={"A": source}), init=[container("init", "echo \"A='a b'\" >/e/env; exit 0", mounts={"/e": "e"})],
            volumes={"e": {"emptyDir": {}}}, script="echo $A")


@scenario(sources="pod_hostnamefqdn")
def names_by_default(t):
    inspect(t, container("app"), script=NAMES, setHostnameAsFQDN=True)


@scenario(sources="pod_hostnamefqdn")
def names_with_subdomain(t):
    inspect(t, container("app"), script=NAMES, hostname="h", subdomain="d", setHostnameAsFQDN=True,
            hostAliases=[{"ip": "10.99.0.9", "hostnames": ["x", "y"]}], dnsConfig={"options": [{"name": "ndots", "value": "2"}], "searches": ["shop"]})


@scenario(sources="pod_hostnamefqdn")
def name_is_too_long(t):
    inspect(t, container("app"), script=NAMES, hostname="h" * 40, subdomain="d", setHostnameAsFQDN=True)


@scenario(sources="security_context pod_host_ips")
def host_namespaces(t):
    inspect(t, container("app"), hostNetwork=True, hostPID=True, hostIPC=True,
            script="[ $$ != 1 ] && echo not first; ip -o -4 addr show eth0 | awk '{ print $4 }'; cat /etc/resolv.conf")
    t.note("addresses", [t.object()["status"][key] for key in ("podIPs", "hostIPs")])


@scenario(sources="security_context")
def own_process_namespaces(t):
    inspect(t, container("first"), container("second"), script="echo $$; ps | grep -c [p]ause")


@scenario(sources="security_context")
def shared_process_namespace(t):
    inspect(t, container("first"), container("second"), shareProcessNamespace=True, script="cat /proc/1/comm; cat /proc/*/environ | tr '\\0' '\\n' | grep ^NAME= | sort -u")


@scenario(sources="seccompdefault")
def privileges(t):
    contexts = {"plain": {}, "dropped": {"capabilities": {"drop": ["ALL"], "add": ["CHOWN"]}, "allowPrivilegeEscalation": False},
                "confined": {"seccompProfile": {"type": "RuntimeDefault"}, "readOnlyRootFilesystem": True}, "user": {"runAsUser": 7, "runAsGroup": 8}}
    inspect(t, *(container(name, securityContext=context) for name, context in contexts.items()), script=f"{PROCESS}; touch /file")


@scenario()
def users_of_images(t):
    def non_root(name, image):
        return container(name, image=f"katena.local/{image}:1", securityContext={"runAsNonRoot": True})
    inspect(t, non_root("numbered", "twin-numbered"), non_root("named", "twin-named"), non_root("root", "busybox"), script="id")


@scenario(sources="proc_mount")
def masked_paths(t):
    inspect(t, container("app"), script="grep -E ' /proc/(sys|bus|keys|irq) | /sys ' /proc/mounts | awk '{ print $2, substr($4, 1, 2) }' | sort")


@scenario(sources="default_pod_sysctls")
def safe_sysctl(t):
    inspect(t, container("app"), securityContext={"sysctls": [{"name": "net.ipv4.tcp_keepalive_time", "value": "77"}]},
            script="cat /proc/sys/net/ipv4/tcp_keepalive_time")


@scenario(sources="default_pod_sysctls")
def unsafe_sysctl(t):
    inspect(t, container("app"), securityContext={"sysctls": [{"name": "net.core.somaxconn", "value": "77"}]}, script="true")


@scenario(sources="apparmor")
def apparmor_profile_is_absent(t):
    t.pod(container("app"), securityContext={"appArmorProfile": {"type": "Localhost", "localhostProfile": "absent"}})
    t.wait(lambda: t.object()["status"]["phase"] == "Failed" or t.status_of("app")["state"]["waiting"]["reason"] != "ContainerCreating", 30)
    t.note("starts", t.starts("app"))
    raise Stop  # the Events depend on whether the host has AppArmor


@scenario(sources="container_manager pods_container_manager")
def best_effort_settings(t):
    inspect(t, container("app"), init=[sidecar("side")], script="cat /proc/self/oom_score_adj")


@scenario(sources="pods_container_manager cgroup_reconciliation")
def cgroup_limits(t):
    """Each pair of files is of cgroup v1 and v2."""
    inspect(t, container("app", resources={"limits": {"cpu": "250m", "memory": "64Mi"}, "requests": {"cpu": "10m", "memory": "1Mi"}}),
            script="cd /sys/fs/cgroup; cat cpu/cpu.cfs_quota_us cpu.max memory/memory.limit_in_bytes memory.max 2>/dev/null | cut -d' ' -f1; "
                   "[ $(cat /proc/self/oom_score_adj) = 999 -o $(cat /proc/self/oom_score_adj) = 1000 ] && echo killed early")


@scenario(sources="pods_container_manager")
def limit_of_whole_pod(t):
    t.pod(container("app", **limits(memory="32Mi")), init=[container("init", "exit 0", **limits(memory="40Mi")), sidecar("side", **limits(memory="16Mi"))])
    t.see("created")
    t.disturb()
    cgroups, pod = t.batch.cluster.node.path("/sys/fs/cgroup"), f"pod{t.object()['metadata']['uid']}"
    patterns = (f"{cgroups}/**/{pod}/{name}" for name in ("memory.limit_in_bytes", "memory.max"))
    t.note("limit", [Path(file).read_text() for pattern in patterns for file in glob.glob(pattern, recursive=True)])


@scenario(sources="runtimeclass")
def runtime_class_with_overhead(t):
    t.create("RuntimeClass", "overhead", handler="runc", overhead={"podFixed": {"memory": "16Mi"}})
    t.wait(lambda: t.request("POST", "Pod", "?dryRun=All", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {
        "runtimeClassName": "overhead", "containers": [container("app", volumeMounts=[])]}})[0] == 201)
    inspect(t, container("app", mounts={"/m": "m"}, **limits(memory="32Mi")), volumes={"m": {"emptyDir": {"medium": "Memory"}}},
            runtimeClassName="overhead", script="df /m | awk 'END { print $2 }'")


@scenario(sources="restart")
def host_port(t):
    t.pod(container("app", port=80, ports=[{"containerPort": 80, "hostPort": 8080}]))
    t.see("created")
    t.disturb()
    t.note("answers", t.wait(lambda: socket.create_connection((NODE_ADDRESS, 8080), 5).close() or True, 30))


@scenario(sources="restart")
def node_selector_does_not_match(t):
    inspect(t, container("app"), nodeSelector={"twin.test/absent": "true"}, script="true")


@scenario(sources="os_label_rename")
def other_operating_system(t):
    inspect(t, container("app"), os={"name": "windows"}, script="true")


@scenario(sources="runtime_conformance image_pull")
def images_that_cannot_be_had(t):
    inspect(t, container("refused", image=f"{TEST_ADDRESS}:9/app:1"), container("invalid", image="No Such:::name"),
            container("never", image="katena.local/absent:1", imagePullPolicy="Never"), container("fine"), script="true")


@scenario(sources="log_path")
def log_files(t):
    def files():
        logs = t.batch.cluster.node.path("/var/log")
        found = [*logs.glob(f"pods/{t.namespace}_p_*/app/*"), *logs.glob(f"containers/p_{t.namespace}_app-*")]
        return sorted(file.name.split("-")[0] for file in found)
    t.pod(container("app", "echo out; printf 'no newline'"))
    t.see("created", files=files)
    t.exit("app", 1)
    t.disturb(previous=lambda: t.request("GET", "Pod", "p/log?previous=true")[1])


@scenario(sources="container_log_rotation")
def log_is_rotated(t):
    t.pod(container("app"))
    t.see("created")
    t.disturb()
    t.output("app", "yes $(seq 300 | tr -d '\\n') | head -c 12000000 >/proc/1/fd/1")
    t.note("starts a new file", t.wait(lambda: len(t.request("GET", "Pod", "p/log?limitBytes=5000000")[1]) < 5000000))
    t.output("app", "echo last >/proc/1/fd/1")
    t.note("goes on", t.wait(lambda: t.request("GET", "Pod", "p/log?tailLines=1")[1].endswith("last\n")))


@scenario(sources="summary resource_metrics container_metrics")
def usage_is_reported(t):
    def of_node(path):
        return t.api.request("GET", f"/api/v1/nodes/node/proxy/{path}")[1]

    def summary():
        return {pod["podRef"]["namespace"]: pod for pod in of_node("stats/summary")["pods"]}[t.namespace]

    def has_usage(stats):
        return stats["cpu"]["usageCoreNanoSeconds"] > 0 and stats["memory"]["workingSetBytes"] > 0

    def has_series(path, *names):
        lines = [line for line in of_node(path).splitlines() if f'namespace="{t.namespace}"' in line]
        return all(any(line.startswith(name + "{") for line in lines) for name in names)
    t.pod(container("app", "echo out", mounts={"/e": "e"}), volumes={"e": {"emptyDir": {}}})
    t.see("created")
    t.disturb()
    t.note("summary", t.wait(lambda: has_usage(summary()) and has_usage(summary()["containers"][0]), pause=5))
    t.note("has disk usage", "ephemeral-storage" in summary())
    t.note("resource metrics", t.wait(lambda: has_series("metrics/resource", "container_cpu_usage_seconds_total", "container_start_time_seconds",
                                                         "container_memory_working_set_bytes", "pod_memory_working_set_bytes"), pause=5))
    t.note("cAdvisor metrics", t.wait(lambda: has_series("metrics/cadvisor", "container_cpu_usage_seconds_total", "container_memory_rss"), pause=5))
