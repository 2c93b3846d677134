"""Probes, and what readiness decides."""

from play import scenario
from spec import IGNORE, container, hook, liveness, readiness, rule, sidecar, startup


@scenario(sources="container_lifecycle", thorough=True)
def liveness_after_startup(t):
    t.pod(container("app", "rm /t/app.live", **startup("app"), **liveness("app"), lifecycle=hook("app", "preStop")))
    t.see("created")
    t.disturb()
    t.touch("app.live", "app.up")
    t.see("it is up")
    t.remove("app.up", "app.live")
    t.see("it hangs")
    t.note("reports it", t.wait(lambda: t.has_event("Unhealthy")))


@scenario(thorough=True)
def liveness_in_job(t):
    t.pod(container("app", **liveness("app")), restart="OnFailure")
    t.see("created")
    t.disturb()
    t.remove("app.live")
    t.see("it hangs")


@scenario()
def liveness_without_restart(t):
    t.pod(container("app", on_term="exit 143", **liveness("app", "exec")), restart="Never")
    t.see("created")
    t.remove("app.live")
    t.see("it hangs")
    t.disturb()


@scenario()
def liveness_has_own_grace_period(t):
    t.pod(container("app", on_term=IGNORE, **liveness("app", terminationGracePeriodSeconds=4)))
    t.see("created")
    t.disturb()
    t.remove("app.live")
    t.see("it hangs", slow=4)


@scenario(thorough=True)
def liveness_stop_is_interrupted(t):
    t.pod(container("app", on_term=IGNORE, **liveness("app")))
    t.see("created")
    t.remove("app.live")
    t.see("it hangs")
    t.disturb()
    t.exit("app", 1)
    t.see("it exits")


@scenario(sources="container_lifecycle")
def startup_fails(t):
    t.pod(container("app", on_term="exit 143", lifecycle=hook("app", "preStop"), **startup("app", failureThreshold=3)), restart="Never")
    t.see("created")
    t.disturb()


@scenario(sources="container_lifecycle", thorough=True)
def readiness_survives(t):
    t.touch("ready.ready", "ready.up")
    t.pod(container("ready", **readiness("ready"), **startup("ready")), container("unready", **readiness("unready")))
    t.see("created")
    t.disturb()
    t.touch("unready.ready")
    t.see("both are ready")
    t.remove("ready.ready")
    t.see("the first is not")


@scenario(sources="probe_stress")
def probes_of_own_ports(t):
    fast = {"periodSeconds": 2, "timeoutSeconds": 30, "failureThreshold": 1}
    t.pod(container("http", port=81, ports=[{"name": "web", "containerPort": 81}], readinessProbe={"httpGet": {"port": "web", "path": "/page"}, **fast}),
          container("tcp", port=82, readinessProbe={"tcpSocket": {"port": 82}, **fast}),
          container("closed", readinessProbe={"tcpSocket": {"port": 83}, **fast}),
          container("grpc", readinessProbe={"grpc": {"port": 82}, **fast, "timeoutSeconds": 1}))
    t.see("created")
    t.disturb()
    t.touch("page")
    t.see("the page is there")


@scenario()
def exec_probes(t):
    def ready_if(*words, timeout=30):
        return {"readinessProbe": {"exec": {"command": words}, "periodSeconds": 5, "timeoutSeconds": timeout}}
    t.pod(container("variable", env={"USER": "shop"}, **ready_if("test", "$(USER)", "=", "shop")),
          container("absent", **ready_if("/absent")), container("slow", **ready_if("sleep", "3", timeout=1)))
    t.see("created")
    t.disturb()


@scenario()
def probe_command_is_absent(t):
    t.pod(container("app", livenessProbe={"exec": {"command": ["/absent"]}, "periodSeconds": 3, "timeoutSeconds": 30, "failureThreshold": 1,
                                          "initialDelaySeconds": 3}), restart="Never")
    t.see("created")
    t.disturb()


@scenario(thorough=True)
def readiness_gate(t):
    def set_gate(status):
        t.patch("Pod", "p/status", status={"conditions": [{"type": "twin.test/gate", "status": status}]})
    t.pod(container("app"), readinessGates=[{"conditionType": "twin.test/gate"}])
    t.see("created")
    set_gate("True")
    t.see("open")
    t.disturb()
    set_gate("False")
    t.see("closed")


@scenario()
def endpoints_follow(t):
    def endpoints():
        return [sorted(endpoint["conditions"].items()) for part in t.list("EndpointSlice") for endpoint in part.get("endpoints") or []]
    t.create("Service", "p", spec={"selector": {"app": "p"}, "ports": [{"port": 80}]})
    t.pod(container("app", on_term=IGNORE, **readiness("app")))
    t.see("created", endpoints=endpoints)
    t.disturb()
    t.touch("app.ready")
    t.see("ready", endpoints=endpoints)
    t.delete()
    t.see("terminating", endpoints=endpoints)
    t.remove("app.ready")
    t.see("not ready", endpoints=endpoints)


@scenario()
def deadline_with_probes(t):
    """Only the probe of `ready` passes. All containers ignore SIGTERM, so the pod stays in its grace period."""
    t.pod(container("ready", on_term=IGNORE, **readiness("ready")), container("unready", on_term=IGNORE, **readiness("unready")),
          container("starting", on_term=IGNORE, **startup("starting")), activeDeadlineSeconds=99999)
    t.touch("ready.ready")
    t.see("created")
    t.disturb()
    t.patch("Pod", "p", spec={"activeDeadlineSeconds": 1})
    t.see("it passes")
    t.exit("unready")
    t.see("one container stops")


def container_with_restart_rule(on_term="exit 143"):
    return container("app", on_term=on_term, restartPolicy="Never", restartPolicyRules=[rule("Restart", 143)], **liveness("app"))


@scenario()
def liveness_with_restart_rule(t):
    t.pod(container_with_restart_rule(), init=[sidecar("sidecar"), container("init")])
    t.see("created")
    t.exit("init")
    t.see("initialized")
    t.disturb()
    t.remove("app.live")
    t.see("app hangs")


@scenario()
def liveness_with_restart_rule_in_job(t):
    t.pod(container_with_restart_rule(), restart="Never")
    t.see("created")
    t.disturb()
    t.remove("app.live")
    t.see("app hangs")


@scenario()
def liveness_with_restart_rule_and_slow_stop(t):
    t.pod(container_with_restart_rule(IGNORE), init=[sidecar("sidecar")], restart="OnFailure")
    t.see("created")
    t.disturb()
    t.remove("app.live")
    t.see("app hangs")
    t.exit("app", 143)
    t.see("app stops with 143")
