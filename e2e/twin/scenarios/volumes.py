"""Volumes, and what a pod may store."""

import base64
import json

from play import scenario
from spec import DIRECTORY, OTHER_IMAGE, container, limits, sidecar

WRITE_8_MB = "head -c 8000000 /dev/zero >"


@scenario(thorough=True)
def configuration_is_updated(t):
    def files():
        return t.output("app", "grep . /m/* /s/* /d/* /one")
    labels = {"items": [{"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}}]}
    t.create("ConfigMap", "m", data={"a": "1", "b": "1"})
    t.create("Secret", "s", stringData={"a": "1"})
    t.pod(container("app", mounts={"/m": "m", "/s": "s", "/d": "d", "/one": {"name": "m", "subPath": "a"}}),
          volumes={"m": {"configMap": {"name": "m"}}, "s": {"secret": {"secretName": "s"}}, "d": {"downwardAPI": labels}})
    t.see("created")
    t.disturb()
    t.patch("ConfigMap", "m", data={"a": "2", "b": None, "c": "2"})
    t.patch("Secret", "s", stringData={"a": "2"})
    t.patch("Pod", "p", metadata={"labels": {"a": "2"}})
    t.see("updated", slow=10, files=files)
    t.exit("app", 1)
    t.see("restarted")
    t.note("files", files())


@scenario()
def configuration_is_deleted(t):
    t.create("ConfigMap", "m", data={"a": "1"})
    t.pod(container("app", "log has $(ls /m)", mounts={"/m": "m"}), volumes={"m": {"configMap": {"name": "m"}}})
    t.see("created")
    t.disturb()
    t.delete("ConfigMap", "m")
    t.see("deleted")
    t.exit("app", 1)
    t.see("it exits")


@scenario(sources="pod_conditions", thorough=True)
def secret_comes_late(t):
    t.pod(container("app", mounts={"/s": "s"}), init=[container("init", "exit 0")], volumes={"s": {"secret": {"secretName": "s"}}})
    t.see("created")
    t.note("reports it", t.wait(lambda: t.has_event("FailedMount")))
    t.disturb()
    t.create("Secret", "s")
    t.wait(lambda: t.starts("app"), 200)
    t.see("it is there")


@scenario()
def variable_comes_late(t):
    t.pod(container("app", "log has $A; exit 0", envFrom=[{"configMapRef": {"name": "late"}}]), restart="OnFailure")
    t.see("created")
    t.disturb()
    t.create("ConfigMap", "late", data={"A": "1"})
    t.see("it is there", slow=10)


@scenario()
def optional_configuration_appears(t):
    t.pod(container("app", mounts={"/m": "m"}), volumes={"m": {"projected": {"sources": [{"configMap": {"name": "m", "optional": True}}]}}})
    t.see("created")
    t.disturb()
    t.create("ConfigMap", "m", data={"a": "1"})
    t.see("it is there", slow=10, files=lambda: t.output("app", "grep . /m/*"))


@scenario()
def file_owners(t):
    t.create("Secret", "s", stringData={"a": "1"})
    t.pod(container("app", mounts={"/e": "e", "/s": "s", "/sub": {"name": "e", "subPath": "x"}, "/mem": "mem"}),
          volumes={"e": {"emptyDir": {}}, "mem": {"emptyDir": {"medium": "Memory"}}, "s": {"secret": {"secretName": "s", "defaultMode": 0o400}}},
          securityContext={"runAsUser": 1000, "fsGroup": 2000, "supplementalGroups": [3000]}, automountServiceAccountToken=True)
    t.see("created")
    t.disturb()
    t.note("modes", t.output("app", "id; stat -Lc '%n %a %u %g' /e /mem /s /s/a /sub /var/run/secrets/*/*/* /dev/termination-log /etc/hosts"))


@scenario(thorough=True)
def empty_dir_stays(t):
    mounts = {"/disk": "disk", "/memory": "memory"}
    t.pod(container("app", mounts=mounts), volumes={"disk": {"emptyDir": {}}, "memory": {"emptyDir": {"medium": "Memory", "sizeLimit": "8Mi"}}})
    t.see("created")
    t.output("app", "touch /disk/a /memory/a; chown 999:999 /disk")
    t.disturb(lambda: t.exit("app", 1))
    t.note("files", t.output("app", "ls /disk /memory; stat -c '%a %u' /disk; df /memory | awk 'END { print $2 }'"))


@scenario()
def memory_volume_within_limit(t):
    t.pod(container("app", mounts={"/m": "m"}, **limits(memory="32Mi")), volumes={"m": {"emptyDir": {"medium": "Memory"}}})
    t.see("created")
    t.disturb()
    t.note("size", t.output("app", "df /m | awk 'END { print $2 }'"))


@scenario(sources="volume_manager")
def volumes_of_ended_pod_are_removed(t):
    def files():
        return [file.name for file in t.batch.cluster.node.path("/var/lib").glob(f"*/pods/{uid}/volumes/**/left-*")]
    t.pod(container("app", "touch /disk/left-on-disk /memory/left-in-memory", mounts={"/disk": "disk", "/memory": "memory"}), restart="Never",
          volumes={"disk": {"emptyDir": {}}, "memory": {"emptyDir": {"medium": "Memory"}}})
    t.see("created")
    uid = t.object()["metadata"]["uid"]
    t.note("files", sorted(files()))
    t.disturb(lambda: t.exit("app"), files=files)


@scenario(sources="eviction quota_lsci")
def empty_dir_over_limit(t):
    t.pod(container("app", on_term="exit 143", mounts={"/e": "e"}), volumes={"e": {"emptyDir": {"sizeLimit": "4Mi"}}})
    t.see("created")
    t.disturb()
    t.tell("app", WRITE_8_MB + "/e/file")
    t.wait(lambda: not t.running(), 200)
    t.see("it writes too much")


@scenario(sources="eviction")
def storage_limit_counts_sidecar(t):
    t.pod(container("app", mounts={"/memory": "memory"}, **limits(ephemeral_storage="4Mi")),
          init=[sidecar("side", mounts={"/e": "e"}, **limits(ephemeral_storage="64Mi"))],
          volumes={"e": {"emptyDir": {}}, "memory": {"emptyDir": {"medium": "Memory"}}})
    t.see("created")
    t.disturb()
    t.tell("side", WRITE_8_MB + "/e/file")
    t.tell("app", WRITE_8_MB + "/memory/file")
    t.see("they write", slow=25)


@scenario()
def local_volume(t):
    (t.directory / "disk").mkdir(0o755)
    size, claim = {"storage": "1Mi"}, {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node"]}]}
    t.create("PersistentVolume", "v", spec={"capacity": size, "local": {"path": f"{DIRECTORY}/disk"},
                                            "nodeAffinity": {"required": {"nodeSelectorTerms": [node]}}, **claim})
    t.create("PersistentVolumeClaim", "v", spec={"volumeName": "v", "resources": {"requests": size}, **claim})
    t.wait(lambda: t.list("PersistentVolumeClaim")[0]["status"]["phase"] == "Bound")
    t.pod(container("app", mounts={"/v": "v", "/sub": {"name": "v", "subPathExpr": "$(NAME)/x"}}), volumes={"v": {"persistentVolumeClaim": {"claimName": "v"}}},
          securityContext={"runAsUser": 1000, "fsGroup": 2000, "fsGroupChangePolicy": "OnRootMismatch"})
    t.see("created")
    t.output("app", "touch /sub/key; chmod 600 /sub/key")
    t.disturb()
    t.note("modes", t.output("app", "stat -c '%n %a %u %g' /v /sub /v/app/x/key"))


@scenario()
def host_path_types(t):
    def host_path(name, kind):
        return {"hostPath": {"path": f"{DIRECTORY}/{name}", "type": kind}}
    t.pod(container("app", mounts={"/d": "d", "/f": "f", "/late": "late"}),
          volumes={"d": host_path("d/e", "DirectoryOrCreate"), "f": host_path("f", "FileOrCreate"), "late": host_path("late", "File")})
    t.see("created")
    t.disturb()
    t.touch("late")
    t.wait(lambda: t.starts("app"), 200)
    t.see("the file is there")
    t.note("modes", t.output("app", "stat -c '%n %F %a %u' /d /f"))


@scenario(sources="mount_rro_linux", runtime=True)
def read_only_mounts(t):
    modes = ("Enabled", "IfPossible", "Disabled")
    t.pod(container("app", mounts={f"/{mode}": {"name": "e", "readOnly": True, "recursiveReadOnly": mode} for mode in modes}), volumes={"e": {"emptyDir": {}}})
    t.see("created")
    t.disturb()
    t.note("status", [(mount["mountPath"], mount.get("recursiveReadOnly")) for mount in t.status_of("app")["volumeMounts"]])
    t.note("writes", t.output("app", "touch /Enabled/a /Disabled/a"))


@scenario(sources="image_volume", runtime=True)
def image_volume(t):
    t.pod(container("app", mounts={"/all": "i", "/part": {"name": "i", "subPath": "etc"}}),
          volumes={"i": {"image": {"reference": OTHER_IMAGE, "pullPolicy": "Never"}}})
    t.see("created")
    t.disturb()
    t.note("files", t.output("app", "ls /all/pause /part; touch /all/a"))


@scenario(sources="image_volume", runtime=True)
def image_volume_is_absent(t):
    t.pod(container("app", mounts={"/i": "i"}), volumes={"i": {"image": {"reference": "katena.local/absent:1", "pullPolicy": "Never"}}})
    t.see("created")
    t.disturb()


@scenario()
def token_lifetime(t):
    t.pod(container("app"), automountServiceAccountToken=True)
    t.see("created")
    t.disturb()
    claims = json.loads(base64.urlsafe_b64decode(t.output("app", "cut -d. -f2 /var/run/secrets/kubernetes.io/serviceaccount/token") + "=="))
    t.note("hours", (claims["exp"] - claims["iat"]) // 3600)
    t.note("claims", sorted(claims["kubernetes.io"]))


@scenario()
def nested_mounts(t):
    t.create("ConfigMap", "m", data={"a": "1"})
    t.create("Secret", "s", stringData={"b": "1"})
    t.pod(container("app", mounts={"/c": "m", "/c/deep/secret": "s", "/c/deep/secret/e": "e", "/var/run/secrets": "s"}),
          volumes={"m": {"configMap": {"name": "m"}}, "s": {"secret": {"secretName": "s"}}, "e": {"emptyDir": {}}}, automountServiceAccountToken=True)
    t.see("created")
    t.disturb()
    t.patch("ConfigMap", "m", data={"a": "2"})
    t.see("updated", slow=10, files=lambda: t.output("app", "touch /c/deep/secret/e/f; cat /c/a /c/deep/secret/b /var/run/secrets/*/*/namespace"))


@scenario()
def hard_links_count_once(t):
    t.pod(container("app", mounts={"/e": "e"}), volumes={"e": {"emptyDir": {"sizeLimit": "4Mi"}}})
    t.see("created")
    t.disturb(lambda: t.tell("app", "head -c 1000000 /dev/zero >/e/0; for n in $(seq 20); do ln /e/0 /e/$n; done"), slow=25)


@scenario()
def damaged_volumes_are_rebuilt(t):
    t.create("ConfigMap", "m", data={"a": "1"})
    t.create("Secret", "s", stringData={"b": "1"})
    t.pod(container("app", "log has $(cat /m/a /s/b)", mounts={"/m": "m", "/s": "s"}),
          volumes={"m": {"configMap": {"name": "m"}}, "s": {"secret": {"secretName": "s"}}})
    t.see("created")
    t.disturb()
    volumes = f"/var/lib/k*/pods/{t.object()['metadata']['uid']}/volumes"
    t.batch.cluster.node.run(f"rm {volumes}/*configmap/m/a; rm -r {volumes}/*secret/s/*  {volumes}/*secret/s/..?*")
    t.see("damaged", slow=10)
    t.exit("app", 1)
    t.see("restarted")


@scenario()
def paths_of_items_are_cleaned(t):
    items = [{"key": "a", "path": path} for path in ("./one", "./d/two", "three/", "d//./four")]
    t.create("ConfigMap", "m", data={"a": "1"})
    t.pod(container("app", mounts={"/m": "m", "/one": {"name": "m", "subPath": "one"}}), volumes={"m": {"configMap": {"name": "m", "items": items}}})
    t.see("created")
    t.disturb()
    t.note("files", t.output("app", "grep . /one /m/one /m/three /m/d/*"))


@scenario(sources="system_node_critical")
def critical_pod_may_exceed_limit(t):
    t.pod(container("app", mounts={"/e": "e"}), volumes={"e": {"emptyDir": {"sizeLimit": "4Mi"}}}, priorityClassName="system-node-critical")
    t.see("created")
    t.disturb()
    t.tell("app", WRITE_8_MB + "/e/file")
    t.see("it writes too much", slow=25)
