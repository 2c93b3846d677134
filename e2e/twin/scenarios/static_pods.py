"""Pods from manifests on the node."""

from play import scenario
from spec import IGNORE, OTHER_IMAGE, container, sidecar


@scenario(sources="mirror_pod static_pod")
def static_pod_runs(t):
    t.static_pod(container("app"), init=[container("init", "exit 0"), sidecar("side")])
    t.see("created")
    t.disturb()
    t.static_pod()
    t.see("removed")


@scenario(sources="mirror_pod mirror_pod_grace_period")
def static_pod_is_replaced(t):
    t.static_pod(container("app", on_term=IGNORE))
    t.see("created")
    t.disturb()
    t.static_pod(container("app", on_term=IGNORE, image=OTHER_IMAGE))
    t.wait(lambda: "app TERM" in t.log())
    t.note("the new one waits", t.starts("app"))
    t.exit("app")
    t.see("replaced")


@scenario(sources="mirror_pod")
def static_pod_object_is_deleted(t):
    t.static_pod(container("app"))
    t.see("created")
    t.disturb()
    t.delete()
    t.see("deleted")
