"""Exits, restart policies and rules, and lost sandboxes."""

from play import scenario
from spec import (
    ABSENT_IMAGE,
    IGNORE,
    OTHER_IMAGE,
    container,
    hook,
    limits,
    rule,
    sidecar,
)

EXCEED_MEMORY = "exec dd if=/dev/zero of=/dev/null bs=100M"


@scenario(sources="container_lifecycle garbage_collector", thorough=True)
def restart_always(t):
    t.pod(container("app", "echo run $(grep -c start /t/log)"))
    t.see("created")
    t.disturb(lambda: t.exit("app"))
    t.exit("app", 2)
    t.see("it fails", logs=lambda: t.request("GET", "Pod", "p/log")[1], previous=lambda: t.request("GET", "Pod", "p/log?previous=true")[1])


@scenario(sources="container_lifecycle", thorough=True)
def restart_on_failure(t):
    t.pod(container("done", "echo finished >/dev/termination-log; exit 0"), container("app"), restart="OnFailure")
    t.see("created")
    t.disturb(lambda: t.exit("app", 1))
    t.exit("app")
    t.see("it succeeds")


@scenario(sources="pod_ips", thorough=True)
def restart_never(t):
    t.pod(container("first"), container("second"), restart="Never")
    t.see("created")
    t.disturb(lambda: t.exit("first", 1))
    t.exit("second")
    t.see("second exits")


@scenario(sources="restart pod_ips", thorough=True)
def ended_pod_stays(t):
    t.pod(container("app", "echo the cause; exit 2", terminationMessagePolicy="FallbackToLogsOnError"), restart="Never")
    t.see("created")
    t.disturb(logs=lambda: t.request("GET", "Pod", "p/log")[1])
    t.delete()
    t.see("deleted")


@scenario(sources="container_restart")
def crash_loop(t):
    t.pod(container("app"))
    for label in ("created", "restarted at once", "restarted after 10 s"):
        t.see(label)
        t.exit("app", 1)
    t.note("waits", t.wait(lambda: t.status_of("app")["state"]["waiting"]["message"].split(" restarting")[0], 60))
    t.note("reports it", t.wait(lambda: t.has_event("BackOff")))
    t.see("restarted after 20 s")
    t.disturb()


@scenario(sources="oomkiller_linux")
def out_of_memory(t):
    t.pod(container("app", **limits(memory="32Mi")), restart="OnFailure")
    t.see("created")
    t.disturb()
    t.exit("app", line=EXCEED_MEMORY)
    t.see("it exceeds its limit")


@scenario(sources="oomkiller_linux")
def init_out_of_memory(t):
    t.pod(container("app"), init=[container("init", **limits(memory="32Mi"))], restart="Never")
    t.see("created")
    t.exit("init", line=EXCEED_MEMORY)
    t.see("it exceeds its limit")
    t.disturb()


@scenario()
def no_such_command(t):
    t.pod(container("app", command=["/absent"]), restart="Never")
    t.see("created")
    t.disturb()


@scenario()
def active_deadline(t):
    t.pod(container("app"), init=[sidecar("side")], activeDeadlineSeconds=99999)
    t.see("created")
    t.disturb()
    t.patch("Pod", "p", spec={"activeDeadlineSeconds": 1})
    t.see("it passes")


@scenario()
def active_deadline_while_waiting(t):
    t.pod(container("app", **ABSENT_IMAGE), activeDeadlineSeconds=99999)
    t.see("created")
    t.disturb()
    t.patch("Pod", "p", spec={"activeDeadlineSeconds": 1})
    t.see("it passes")


@scenario(sources="container_lifecycle image_id")
def image_changes(t):
    t.pod(container("app", lifecycle=hook("app", "preStop")), container("other"))
    t.see("created")
    before = t.status_of("app")["imageID"]
    t.disturb()
    t.set_image("app")
    t.see("changed", has_another_id=lambda: t.status_of("app")["imageID"] != before)


@scenario(sources="container_lifecycle")
def image_changes_in_job(t):
    t.pod(container("app"), container("done", "exit 0"), restart="OnFailure")
    t.see("created")
    t.patch("Pod", "p", spec={"containers": [{"name": name, "image": OTHER_IMAGE} for name in ("app", "done")]})
    t.see("changed")
    t.disturb()


@scenario(sources="container_lifecycle")
def image_changes_while_terminating(t):
    t.pod(container("app", on_term=IGNORE))
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")
    t.set_image("app")
    t.exit("app")
    t.see("changed")


@scenario(thorough=True)
def restart_rules(t):
    t.pod(container("app", restartPolicy="Never", restartPolicyRules=[rule("Restart", 42)]), restart="Always")
    t.see("created")
    t.disturb(lambda: t.exit("app", 42))
    t.exit("app", 1)
    t.see("no rule matches")


@scenario(sources="restart_all_containers", thorough=True)
def restart_all_containers(t):
    count = {"first": "echo >>/v/$NAME; log has $(wc -l </v/$NAME)", "mounts": {"/v": "v"}}
    t.pod(container("app", restartPolicy="Never", restartPolicyRules=[rule("RestartAllContainers", 88)], **count),
          container("other", lifecycle=hook("other", "preStop")), init=[container("init", "exit 0"), sidecar("side")],
          volumes={"v": {"emptyDir": {}}}, restart="OnFailure")
    t.see("created")
    t.disturb(lambda: t.exit("app", 88))


@scenario(sources="restart_all_containers")
def restart_all_while_initializing(t):
    t.pod(container("app"), init=[sidecar("side", restartPolicyRules=[rule("RestartAllContainers", 88)]), container("init")], restart="Never")
    t.see("created")
    t.exit("side", 88)
    t.see("the rule matches")
    t.disturb()
    t.exit("init")
    t.see("initialized")


@scenario(sources="restart", thorough=True)
def sandbox_dies(t):
    t.pod(container("app"), init=[container("init", "exit 0")])
    t.see("created")
    t.disturb(t.sandbox_killer(), has_its_address=lambda: t.output("app", "hostname -i") == t.object()["status"].get("podIP"))


@scenario()
def sandbox_of_job_dies(t):
    t.pod(container("app", on_term="exit 143"), restart="Never")
    t.see("created")
    t.disturb(t.sandbox_killer())


@scenario(thorough=True)
def sandbox_of_retried_job_dies(t):
    t.pod(container("app"), restart="OnFailure")
    t.see("created")
    t.disturb(t.sandbox_killer())


@scenario(thorough=True)
def ephemeral_container(t):
    t.pod(container("app"))
    t.see("created")
    t.add_ephemeral(container("debug", targetContainerName="app"))
    t.see("added", first_process=lambda: t.output("debug", "tr '\\0' '\\n' </proc/1/environ | grep ^NAME="))
    t.disturb(lambda: t.exit("debug", 4))


@scenario(sources="pod_resize_criproxy_linux", thorough=True)
def resize(t):
    def size(memory):
        return {"requests": {"memory": "4Mi"}, "limits": {"memory": memory}}

    def limit(name):
        return lambda: t.output(name, "cat /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max 2>/dev/null")
    t.pod(container("app", resources=size("64Mi")),
          container("other", resources=size("64Mi"), resizePolicy=[{"resourceName": "memory", "restartPolicy": "RestartContainer"}]))
    t.see("created")
    t.patch("Pod", "p/resize", spec={"containers": [{"name": "app", "resources": size("96Mi")}]})
    t.see("in place")
    t.disturb()
    t.patch("Pod", "p/resize", spec={"containers": [{"name": "other", "resources": size("128Mi")}]})
    t.see("with a restart", app_limit=limit("app"), other_limit=limit("other"))
