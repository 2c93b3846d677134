"""Hooks, grace periods and deletion."""

from play import scenario
from spec import (
    ABSENT_IMAGE,
    IGNORE,
    await_file,
    container,
    hook,
    http_hook,
    liveness,
    readiness,
    sidecar,
)


@scenario(sources="pod_ips", thorough=True)
def graceful_deletion(t):
    t.pod(container("app", on_term=IGNORE), container("quick", on_term="exit 143"), keep=False)
    t.see("created")
    t.delete()
    t.see("deleted")
    t.disturb()
    t.exit("app")
    t.see("it exits")


@scenario(sources="container_lifecycle pods_lifecycle_termination")
def grace_period_ends(t):
    t.pod(container("app", on_term=IGNORE), grace=5)
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted", slow=5)


@scenario()
def grace_period_is_shortened(t):
    t.pod(container("app", on_term=IGNORE))
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")
    t.delete(gracePeriodSeconds=5)
    t.see("shortened", slow=5)


@scenario(sources="unknown_pods")
def forced_deletion(t):
    t.pod(container("app", on_term=IGNORE, lifecycle=http_hook("app", "preStop")), keep=False)
    t.see("created")
    t.disturb()
    t.delete(gracePeriodSeconds=0)
    t.see("deleted")
    t.exit("app")
    t.see("it exits")


@scenario(sources="unknown_pods")
def forced_deletion_while_terminating(t):
    t.pod(container("app", on_term=IGNORE), keep=False)
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")
    t.delete(gracePeriodSeconds=0)
    t.see("forced")
    t.exit("app")


@scenario(sources="unknown_pods restart", thorough=True)
def unknown_pod_is_removed(t):
    t.pod(container("app", on_term=IGNORE), keep=False)
    t.see("created")
    t.delete(gracePeriodSeconds=0)
    t.see("deleted")
    t.disturb()
    t.exit("app")


@scenario(sources="deleted_pods")
def deleted_while_waiting(t):
    t.pod(container("app", **ABSENT_IMAGE))
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")


@scenario(sources="terminate_pods")
def deleted_without_volume(t):
    t.pod(container("app", mounts={"/s": "s"}), volumes={"s": {"secret": {"secretName": "absent"}}})
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")


@scenario(sources="container_lifecycle", thorough=True)
def pre_stop_delays_signal(t):
    t.touch("app.ready")
    t.pod(container("app", lifecycle=hook("app", "preStop", await_file("go")), **liveness("app"), **readiness("app")))
    t.see("created")
    t.delete()
    t.see("deleted")
    t.remove("app.live", "app.ready")
    t.see("its probes fail")
    t.disturb()
    t.touch("go")
    t.see("the hook ends")


@scenario(sources="container_lifecycle")
def pre_stop_exceeds_grace_period(t):
    t.pod(container("app", on_term=IGNORE, lifecycle=hook("app", "preStop", "sleep inf")), grace=5)
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted", slow=5)


@scenario()
def pre_stop_fails(t):
    t.pod(container("exec", lifecycle=hook("exec", "preStop", "exit 1")), container("http", lifecycle=http_hook("http", "preStop", 500)),
          container("refused", lifecycle={"preStop": {"httpGet": {"port": 9}}}), container("sleep", lifecycle={"preStop": {"sleep": {"seconds": 2}}}))
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")


@scenario()
def no_pre_stop_after_exit(t):
    t.pod(container("app", lifecycle=hook("app", "preStop")), restart="Never")
    t.see("created")
    t.exit("app")
    t.disturb()
    t.delete()
    t.see("deleted")


@scenario(sources="container_lifecycle", thorough=True)
def post_start_delays_others(t):
    t.pod(container("app", lifecycle=hook("app", "postStart", await_file("go"))), container("second"))
    t.see("created")
    t.disturb()
    t.touch("go")
    t.see("the hook ends")


@scenario()
def post_start_delays_probes(t):
    t.pod(container("app", "rm /t/app.live", **liveness("app"), lifecycle=hook("app", "postStart", await_file("go") + "; : >/t/app.live")))
    t.see("created")
    t.touch("go")
    t.see("the hook ends")
    t.disturb()


@scenario()
def post_start_fails(t):
    t.pod(container("app", on_term="exit 143", lifecycle=hook("app", "postStart", "exit 1") | hook("app", "preStop")), restart="Never")
    t.see("created")
    t.disturb()


@scenario()
def post_start_gets_error_status(t):
    t.pod(container("app", lifecycle=http_hook("app", "postStart", 404)), init=[sidecar("side", lifecycle=hook("side", "postStart"))])
    t.see("created")
    t.disturb()


@scenario()
def deleted_during_post_start(t):
    t.pod(container("app", lifecycle=hook("app", "postStart", "sleep inf")), grace=5)
    t.see("created")
    t.delete()
    t.see("deleted", slow=5)
    t.disturb()


@scenario()
def hook_names_its_sender(t):
    t.pod(container("app", lifecycle=http_hook("app", "postStart")))
    t.see("created")
    t.disturb()
    t.note("User-Agent", (t.directory / "agent").read_text())
