# Kubernetes' Python client, which refuses an answer that lacks a required field: each kind that it knows, watches,
# streams over WebSockets, and its dynamic client.
#
# Tier: release
# Areas: api
# Tools: client-python
k create deployment web --image=katena.local/nginx:1
k expose deployment web --port=80
k create job once --image=katena.local/busybox:1 -- echo hello
k create poddisruptionbudget web --selector=app=web --min-available=1
k rollout status deployment web --timeout=120s
k wait --for=condition=Complete job/once --timeout=120s

"$TOOLS/client-python/bin/python" - "$NS" <<'PYTHON'
import re, sys
from kubernetes import client, config, dynamic, stream, watch

config.load_kube_config()
ns, api, core = sys.argv[1], client.ApiClient(), client.CoreV1Api()


def refusal(call, *arguments):
    try:
        call(*arguments)
    except client.ApiException as error:
        return error.status


# As EventsV1Api it refuses Events that were written without eventTime, those of kube-apiserver, too.
kinds = 0
for name in dir(client):
    if re.fullmatch(r"\w+V\d+Api", name) and name != "EventsV1Api":
        group = getattr(client, name)(api)
        for call in dir(group):
            if re.fullmatch(r"list_(?!namespaced_)\w+(?<!_with_http_info)", call):
                getattr(group, call)()
                kinds += 1
assert kinds == 58, kinds

version = core.list_namespaced_config_map(ns).metadata.resource_version
made = core.create_namespaced_config_map(ns, {"metadata": {"name": "py", "labels": {"by": "py"}}, "data": {"a": "1"}})
core.patch_namespaced_config_map("py", ns, [{"op": "replace", "path": "/data/a", "value": "2"}])
assert refusal(core.replace_namespaced_config_map, "py", ns, made) == 409
maps = dynamic.DynamicClient(api).resources.get(api_version="v1", kind="ConfigMap")
body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "py"}, "data": {"b": "3"}}
assert maps.server_side_apply(body, namespace=ns, field_manager="py").data.to_dict() == {"a": "2", "b": "3"}
core.delete_collection_namespaced_config_map(ns, label_selector="by=py")
events = watch.Watch().stream(core.list_namespaced_config_map, ns, resource_version=version, label_selector="by=py")
assert [next(events)["type"] for _ in range(4)] == ["ADDED", "MODIFIED", "MODIFIED", "DELETED"]

once, web = (core.list_namespaced_pod(ns, label_selector=s).items[0].metadata.name for s in ("job-name", "app=web"))
assert core.read_namespaced_pod_log(once, ns) == "hello\n"
shell = stream.stream(client.CoreV1Api().connect_get_namespaced_pod_exec, web, ns, stdin=True, stdout=True, stderr=True,
                      command=["sh", "-c", "read word; echo $word; exit 3"], _preload_content=False)
shell.write_stdin("hi\n")
shell.run_forever(60)
assert (shell.read_stdout(), shell.returncode) == ("hi\n", 3)
socket = stream.portforward(client.CoreV1Api().connect_get_namespaced_pod_portforward, web, ns, ports="80").socket(80)
socket.setblocking(True)
socket.sendall(b"GET / HTTP/1.0\r\n\r\n")
assert socket.recv(12) == b"HTTP/1.1 200"
assert refusal(core.create_namespaced_pod_eviction, web, ns, {"metadata": {"name": web}}) == 429
assert client.AppsV1Api().patch_namespaced_deployment_scale("web", ns, {"spec": {"replicas": 2}}).spec.replicas == 2
PYTHON
