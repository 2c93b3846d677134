"""Init containers and sidecars."""

from play import scenario
from spec import (
    ABSENT_IMAGE,
    IGNORE,
    IMAGE,
    await_file,
    container,
    hook,
    liveness,
    readiness,
    sidecar,
    startup,
)


@scenario(sources="container_lifecycle pod_conditions pod_status", thorough=True)
def init_in_order(t):
    t.pod(container("app"), init=[container("first"), container("second")])
    t.see("created")
    t.exit("first")
    t.see("first is done")
    t.disturb(lambda: t.exit("second"))
    for name in ("first", "second"):  # after a reboot
        if name in t.running():
            t.exit(name)
            t.see(f"{name} is done again")


@scenario(sources="container_lifecycle", thorough=True)
def init_stays_done(t):
    t.pod(container("app"), init=[container("init", "exit 0")])
    t.see("created")
    t.disturb(lambda: t.exit("app", 1))


@scenario(sources="container_lifecycle", thorough=True)
def init_fails_for_good(t):
    t.pod(container("app"), init=[sidecar("before"), container("init"), sidecar("after")], restart="Never")
    t.see("created")
    t.disturb(lambda: t.exit("init", 3))


@scenario(sources="container_lifecycle")
def init_is_retried(t):
    t.pod(container("app"), init=[container("init")], restart="OnFailure")
    t.see("created")
    t.disturb(lambda: t.exit("init", 1))
    t.exit("init")
    t.see("it succeeds")


@scenario(sources="container_lifecycle")
def init_image_is_corrected(t):
    t.pod(container("app"), init=[container("init", "exit 0", **ABSENT_IMAGE)])
    t.see("created")
    t.disturb()
    t.set_image("init", IMAGE)
    t.see("corrected")


@scenario(sources="container_lifecycle")
def init_image_changes(t):
    t.pod(container("app"), init=[container("init")])
    t.see("created")
    t.set_image("init")
    t.see("changed while it runs")
    t.exit("init")
    t.see("done")
    t.set_image("init", IMAGE)
    t.disturb()


@scenario(sources="container_lifecycle deleted_pods", thorough=True)
def deleted_while_initializing(t):
    t.pod(container("app"), init=[sidecar("side"), container("init", on_term="exit 143"), sidecar("unstarted")])
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")


@scenario(sources="container_lifecycle", thorough=True)
def sidecars_start_in_order(t):
    t.pod(container("app"), init=[sidecar("first", **startup("first")), container("init", "exit 0"), sidecar("second", **startup("second"))])
    t.see("created")
    t.touch("first.up")
    t.see("first is up")
    t.disturb()
    t.touch("second.up")
    t.see("second is up")


@scenario(sources="container_lifecycle", thorough=True)
def sidecars_stop_in_reverse(t):
    t.pod(container("app", on_term=IGNORE), init=[sidecar("first", on_term=IGNORE), sidecar("second", on_term=IGNORE)])
    t.see("created")
    t.delete()
    t.see("deleted")
    t.disturb()
    for name in ("app", "second", "first"):
        t.exit(name, 0 if name == "app" else 1)
        t.see(f"{name} exits")


@scenario(sources="container_lifecycle", thorough=True)
def sidecar_exits(t):
    t.pod(container("app"), init=[sidecar("side"), container("init", "exit 0")], restart="OnFailure")
    t.see("created")
    t.disturb(lambda: t.exit("side", 0))
    t.exit("side", 1)
    t.see("it fails")


@scenario(sources="container_lifecycle", thorough=True)
def sidecar_of_job(t):
    t.pod(container("app"), init=[sidecar("side", on_term="exit 143")], restart="Never")
    t.see("created")
    t.disturb(lambda: t.exit("app"))


@scenario(sources="container_lifecycle")
def sidecar_of_job_ignores_signal(t):
    t.pod(container("app"), init=[sidecar("side", on_term=IGNORE)], restart="OnFailure", grace=5)
    t.see("created")
    t.disturb()
    t.exit("app")
    t.see("the job is done", slow=5)


@scenario(sources="container_lifecycle")
def sidecar_waits_in_job(t):
    t.pod(container("app", "exit 0"), init=[sidecar("side", **startup("side"))], restart="Never")
    t.see("created")
    t.disturb()
    t.touch("side.up")
    t.see("it is up")


@scenario(sources="container_lifecycle")
def sidecar_lacks_image(t):
    t.pod(container("app"), init=[sidecar("side", **ABSENT_IMAGE)], restart="Never")
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")


@scenario(sources="container_lifecycle")
def sidecar_image_changes(t):
    t.pod(container("app"), init=[sidecar("side")], restart="OnFailure")
    t.see("created")
    t.disturb()
    t.set_image("side")
    t.see("changed")


@scenario(sources="container_lifecycle", thorough=True)
def sidecar_probes(t):
    t.touch("side.ready", "side.up")
    t.pod(container("app"), init=[sidecar("side", **startup("side"), **liveness("side"), **readiness("side"), lifecycle=hook("side", "preStop"))])
    t.see("created")
    t.disturb(lambda: t.exit("app", 1))
    t.remove("side.live")
    t.see("it hangs")
    t.remove("side.ready")
    t.see("it is not ready")


@scenario(sources="container_lifecycle")
def sidecar_fails_startup_once(t):
    t.pod(container("app"), init=[sidecar("side", "[ $(grep -c 'side start' /t/log) = 1 ] || : >/t/side.up", lifecycle=hook("side", "preStop"),
                                          **startup("side", failureThreshold=4))])
    t.see("created")
    t.disturb()


@scenario(sources="container_lifecycle")
def sidecar_hooks_begin_together(t):
    t.pod(container("app", lifecycle=hook("app", "preStop", await_file("go"))),
          init=[sidecar(name, lifecycle=hook(name, "preStop")) for name in ("first", "second")])
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")
    t.touch("go")
    t.see("the hook ends")


@scenario(sources="container_lifecycle")
def sidecars_share_grace_period(t):
    t.pod(container("app", on_term=IGNORE), init=[sidecar("first", on_term=IGNORE), sidecar("second")], grace=5)
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted", slow=5)


@scenario(sources="container_lifecycle")
def sidecar_exits_while_terminating(t):
    t.pod(container("app", on_term=IGNORE), init=[sidecar("side", **liveness("side"))])
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")
    t.remove("side.live")
    t.see("it hangs")
    t.exit("side", 1)
    t.see("it exits")
    t.exit("app")
    t.see("app exits")
