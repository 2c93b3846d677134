"""Where katena differs from Kubernetes on purpose. docs/workloads/pods.md lists the same differences for users, in this order.

Each function looks at one checkpoint. If its difference applies, it says what katena has to show instead.
"""

import re
from dataclasses import dataclass, field

from clusters import DISTURBANCES

DIFFERENCES = []
READINESS = ("Ready", "ContainersReady")


@dataclass
class Case:
    scenario: str
    disturbance: str
    spec: dict  # of the pod, as it was created
    labels: list  # of the checkpoints so far
    earlier: list  # Kubernetes' views at the previous checkpoints
    kubernetes: dict
    katena: dict
    view: dict  # what katena has to show
    reasons: set = field(default_factory=set)  # the functions that have changed that
    is_last: bool = False  # the two sides have different containers from here on

    @property
    def label(self):
        return self.labels[-1]

    def has_new_sandbox(self):
        return "the sandbox dies" in self.labels or (self.disturbance == "reboot" and "disturbed" in self.labels)

    def containers(self):
        return [key.removesuffix(" log") for key in self.kubernetes if key.endswith(" log")]

    def runs(self, name):
        return name in self.kubernetes["running"].split()

    def starts(self, name):
        return self.kubernetes[f"{name} log"].split(", ").count("start")

    def own_policies(self):
        """The restartPolicy of each regular container that has another one than its pod."""
        policies = {one["name"]: one.get("restartPolicy") for one in self.spec.get("containers", [])}
        return {name: policy for name, policy in policies.items() if policy not in (None, self.spec.get("restartPolicy"))}

    def allow(self, key, pattern=".*"):
        """katena's value has to match the pattern. An absent value is an empty text."""
        if not re.fullmatch(pattern, str(self.katena.get(key, "")), re.DOTALL):
            return
        self.view.pop(key, None)
        if key in self.katena:
            self.view[key] = self.katena[key]

    def replace(self, key, pattern, replacement):
        if key in self.view:
            self.view[key] = re.sub(pattern, replacement, self.view[key])


def deliberate(function):
    DIFFERENCES.append(function)
    return function


def expected_of_katena(scenario, disturbance, spec, labels, recorded, katena):
    """`recorded` has Kubernetes' views up to this checkpoint."""
    *earlier, kubernetes = recorded
    case = Case(scenario, disturbance, spec, labels, earlier, kubernetes, katena, dict(kubernetes))
    for kind in ("Normal", "Warning"):  # Kubernetes' side is incomplete
        case.allow(f"{kind} events dropped")
        if kubernetes.get(f"{kind} events dropped"):
            case.allow(f"{kind} events")
    for function in DIFFERENCES:
        before = dict(case.view)
        function(case)
        if case.view != before:
            case.reasons.add(function.__name__)
    return case


# ---- restarts ----

def acceptable_runs(disturbance):
    """restart_goes_unnoticed: short of a reboot, a pod may also go on as it does in Kubernetes without the disturbance.

    After a restart, Kubernetes' kubelet takes startup probes for passed, and rewrites the status of terminated pods.
    """
    return list(dict.fromkeys([DISTURBANCES[disturbance], *([] if disturbance == "reboot" else ["none"])]))


@deliberate
def stop_is_repeated_at_once(c):
    """When containerd has crashed during a stop, Kubernetes repeats that stop only after the pod's other stops have ended."""
    if c.disturbance == "containerd":
        for name in c.containers():
            c.allow(f"{name} log", re.escape(c.kubernetes[f"{name} log"]).replace("TERM", "TERM(, TERM)?"))


@deliberate
def interrupted_work_is_repeated(c):
    """If a pod with init containers and OnFailure loses its sandbox, Kubernetes takes the exit code 0 after its SIGTERM for success."""
    for name in c.containers():
        is_false_success = c.kubernetes.get(f"{name} state", "").startswith("terminated Completed") and c.kubernetes[f"{name} log"].endswith("TERM")
        if "the sandbox dies" in c.labels and is_false_success and c.katena["running"] and c.katena["pod"] in ("Pending", "Running") and (
                c.kubernetes["pod"] == "Succeeded" or c.katena[f"{name} log"].startswith(c.kubernetes[f"{name} log"] + ", start")):
            c.view, c.is_last = dict(c.katena), True


@deliberate
def pod_without_sandbox_fails(c):
    """A pod with Never gets no second sandbox. If a container has yet to run, it stays Pending or Running for ever in Kubernetes."""
    is_stuck = c.kubernetes.get("pod") in ("Pending", "Running") and c.kubernetes.get("PodReadyToStartContainers", "").startswith("False")
    if c.has_new_sandbox() and is_stuck and not c.kubernetes["running"] and any(map(c.starts, c.containers())):
        c.view = c.katena | {key: value for key, value in c.kubernetes.items() if key.endswith(" log")} | {"pod": "Failed", "running": ""}
        c.is_last = True


def phase_with_own_policies(c):
    """After the loss of a sandbox, if the containers with their own Never stay terminated."""
    names = [one["name"] for one in c.spec["containers"]]
    unfinished = [name for name in names if c.runs(name) or not c.kubernetes[f"{name} state"].startswith("terminated")]
    if any(c.own_policies().get(name) != "Never" for name in unfinished):
        return c.kubernetes["pod"]
    return "Succeeded" if all(c.katena.get(f"{name} state", "").startswith("terminated Completed") for name in names) else "Failed"


@deliberate
def own_restart_policy_outlasts_sandbox(c):
    """When the sandbox is lost, Kubernetes goes by the pod's policy. It starts a container with Never again, and takes the exit
    code 0 after its SIGTERM for the success of one with OnFailure.
    """
    for name, policy in c.own_policies().items() if c.has_new_sandbox() and c.label != "events" else ():
        log = c.kubernetes[f"{name} log"]
        if policy == "Never" and c.runs(name) and c.starts(name) > 1 and c.katena[f"{name} log"].split(", ").count("start") == c.starts(name) - 1:
            c.view, c.is_last = c.katena | {f"{name} log": log.rpartition(", start")[0], "pod": phase_with_own_policies(c)}, True
        if policy == "OnFailure" and c.spec["restartPolicy"] == "Never" and c.kubernetes["pod"] == "Succeeded" and log.endswith("TERM"):
            c.view, c.is_last = c.katena | {f"{name} log": log, "pod": "Failed", "running": ""}, True


@deliberate
def sidecars_outlast_unhealthy_container(c):
    """If a probe ends the last container for good, Kubernetes runs the sidecars' preStop hooks while that is still stopping."""
    is_stopping = any(c.runs(name) and c.kubernetes[f"{name} log"].endswith("TERM") for name in c.containers() if name.startswith("app"))
    if is_stopping and c.kubernetes.get("pod") == "Running" and any(label.endswith(" hangs") for label in c.labels):
        for name in c.containers():
            if name.startswith("sidecar"):
                c.allow(f"{name} log", re.escape(c.kubernetes[f"{name} log"].removesuffix(", preStop")))


def has_restart_rule(container, state):
    """Whether the first rule that matches the exit code in a container's state has the action Restart."""
    code = int(state.split()[2]) if state.startswith("terminated") else None
    rules = container.get("restartPolicyRules", []) if code is not None else []
    actions = (rule["action"] for rule in rules if (code in rule["exitCodes"]["values"]) == (rule["exitCodes"]["operator"] == "In"))
    return next(actions, None) == "Restart"


@deliberate
def restart_rule_keeps_sandbox(c):
    """If a probe ends the last container and its policy is Never, Kubernetes stops the sandbox before it looks at the restart rules."""
    step = max(index for index, label in enumerate(c.labels) if " stops with " not in label)
    for container in c.spec.get("containers", []):
        name = container["name"]
        if c.labels[step] != f"{name} hangs" or container.get("restartPolicy") != "Never":
            continue
        before = c.earlier[step - 1]
        restarts = str(int(before[f"{name} restarts"]) + 1)
        unchanged = {key: before[key] for key in ("pod", "running", *(f"{other} log" for other in c.containers() if other != name))}
        is_restarted = c.katena.get(f"{name} restarts") == restarts and has_restart_rule(container, c.katena[f"{name} last"])
        if is_restarted and not unchanged.items() <= c.kubernetes.items():
            c.view, c.is_last = c.katena | unchanged, True


# ---- the status is more current ----

@deliberate
def exits_are_reported_while_others_stop(c):
    """While Kubernetes' kubelet waits for a container to stop, it shows those that have exited as running and ready."""
    for name in c.containers():
        if c.kubernetes.get(f"{name} state", "").startswith("running") and not c.runs(name):
            c.allow(f"{name} state", "terminated .*")
            c.allow(f"{name} details", "")
            for key in READINESS:
                c.allow(key, "False .*")
            if c.kubernetes["Initialized"].startswith("False"):
                c.allow("Initialized", "False .*")
            if name.startswith("init") and c.katena.get(f"{name} state", "").startswith("terminated Completed"):
                if c.kubernetes["Initialized"] == f"False ContainersNotInitialized [{name}]":
                    c.allow("Initialized", "True")
                for app in filter(c.starts, (one["name"] for one in c.spec.get("containers", []))):
                    c.allow(f"{app} state", "waiting CrashLoopBackOff")  # it has run before, and nothing comes before it now
                    c.allow("pod", c.kubernetes["pod"].replace("Pending", "Running"))


@deliberate
def status_is_updated_during_post_start(c):
    """Until the hook ends, Kubernetes shows the pod as it was before: without its address, or with the previous container."""
    for name in c.containers():
        if c.runs(name) and c.kubernetes[f"{name} log"].endswith("postStart") and not c.kubernetes.get(f"{name} state", "").startswith("running"):
            c.allow("details", re.escape(c.kubernetes["details"]) + " podIPs")
            c.allow(f"{name} state", "waiting ContainerCreating")
            c.allow(f"{name} last", "terminated .*")


@deliberate
def status_is_updated_in_new_sandbox(c):
    """A container that runs again may still be shown with its end in the previous sandbox, and its pod without an address."""
    if c.has_new_sandbox() and c.kubernetes.get("Initialized", "").startswith("False"):
        c.allow("Initialized", "False .*")
    if c.has_new_sandbox() and c.kubernetes.get("running"):
        c.allow("details", re.escape(c.kubernetes.get("details", "")) + " podIPs")
    for name in c.containers():
        if c.has_new_sandbox() and c.runs(name) and c.kubernetes.get(f"{name} state", "").startswith("terminated"):
            c.allow(f"{name} state", "running.*")
            c.allow(f"{name} details")
            c.allow("pod", c.kubernetes["pod"].replace("Running", "Pending"))


@deliberate
def history_is_kept(c):
    """Kubernetes forgets what it has removed from the runtime: restarts of init containers, and the exit of an evicted container.
    A terminated pod loses its address after a reboot, and now and then when it is deleted.
    """
    for name in c.containers():
        if f"{name} restarts" in c.kubernetes:
            c.allow(f"{name} restarts", str(max(c.starts(name) - 1, 0)))
        if c.starts(name) and c.kubernetes.get(f"{name} state") == "terminated ContainerStatusUnknown 137":
            c.allow(f"{name} state", "terminated .*")
        if c.has_new_sandbox() and c.starts(name) and not name.startswith("app"):
            c.allow(f"{name} last", "terminated .*" if c.starts(name) > 1 else "none")
            if c.kubernetes.get(f"{name} state", "") == "waiting PodInitializing":
                c.allow(f"{name} state", "terminated .*")
    is_deleted_after_start = c.kubernetes.get("pod", "").endswith(" deleted") and any(map(c.starts, c.containers()))
    if (c.disturbance == "reboot" or is_deleted_after_start) and c.kubernetes.get("pod", "").startswith(("Succeeded", "Failed")):
        c.allow("details", re.escape(c.kubernetes["details"]) + " podIPs")


@deliberate
def kubectl_shows_why_a_pod_has_ended(c):
    """Kubernetes gives containers that never started the reason ContainerStatusUnknown, which kubectl shows in place of the pod's."""
    _, reason, *_ = [*c.kubernetes.get("pod", "").split(), "", ""]
    if reason in ("DeadlineExceeded", "Evicted"):
        for name in c.containers():
            if not any(map(c.starts, c.containers())):
                for part in ("state", "last", "restarts"):
                    c.allow(f"{name} {part}", "")
            elif not c.starts(name):
                c.replace(f"{name} state", "ContainerStatusUnknown", reason)


@deliberate
def readiness_needs_a_passed_probe(c):
    """While a deadline ends a pod, Kubernetes has no probes for it, and so may take a running container for ready."""
    if c.kubernetes.get("Ready") != "False PodFailed":
        return
    before = next((view for view in reversed(c.earlier) if view.get("Ready") not in (None, "False PodFailed")), {})
    for key in (f"{name} state" for name in c.containers()):
        if c.view.get(key) == "running started ready" and before.get(key) in ("running", "running started"):
            c.view[key] = before[key]


# ---- deletion does not wait ----

@deliberate
def deletion_cancels_post_start(c):
    """In Kubernetes, a postStart hook that hangs keeps its pod from ever being deleted."""
    if (c.scenario, c.label) == ("deleted_during_post_start", "deleted"):
        c.view = c.katena | {"running": "", "pod": "Succeeded deleted", "app log": "start, postStart, TERM"}
        c.is_last = True


@deliberate
def forced_deletion_ends_grace_period(c):
    """In Kubernetes, a container that is being stopped runs on without its pod until the first grace period ends."""
    if (c.scenario, c.label) == ("forced_deletion_while_terminating", "forced"):
        c.view["running"] = ""
        c.is_last = True


# ---- others ----

@deliberate
def pod_waits_for_missing_feature(c):
    """Kubernetes fails a pod that the node cannot run, and its controller then creates one after the other."""
    if c.kubernetes.get("pod") == "Failed SysctlForbidden":
        c.view = c.katena | {"running": "", "pod": "Pending SysctlForbidden", "app log": "", "app state": "waiting SysctlForbidden"}


@deliberate
def static_pod_is_no_mirror(c):
    """Every server has the API, so the object is the pod itself."""
    if c.scenario.startswith("static_pod"):
        c.replace("details", "startTime hostIPs", "startTime observed hostIPs")
    if (c.scenario, c.label) == ("static_pod_object_is_deleted", "deleted"):
        c.view |= {"pod": "Running", "app log": c.kubernetes["app log"] + ", TERM, start"}
        c.is_last = True


@deliberate
def read_only_volume_is_not_world_writable(c):
    """The directory of a Secret has the mode 755. In Kubernetes it has 1777, for which programs such as sshd refuse their keys."""
    if c.scenario == "file_owners":
        c.replace("modes", "/s 3777 0 2000", "/s 755 0 0")


@deliberate
def image_volume_events_name_container(c):
    """The image of a volume is pulled for the first container that mounts it."""
    if c.scenario.startswith("image_volume"):
        c.replace("Normal events", "Pulled ", "")
        c.replace("Warning events", "ErrImageNeverPull ", "ErrImageNeverPull{app} ")


@deliberate
def summary_has_no_disk_usage(c):
    """Measuring it means walking all files of every pod again and again."""
    c.replace("has disk usage", "True", "False")
