"""What a user sees of a pod, as short texts by key. IDs, times and addresses appear only as present or absent."""

# Whether these are reported depends on what happens to come first, or on the order of a watch and a cache.
TIMING_EVENTS = {"Unhealthy", "FailedMount", "FailedSync", "BackOff"}
EVENTS_MAX = 25  # of one type; Kubernetes' kubelet drops the rest


def words(*parts):
    return " ".join(str(part) for part in parts if part not in (None, "", False))


def state(value):
    if not value:
        return "none"
    (name, details), = value.items()
    reason = details.get("reason", "").replace("ImagePullBackOff", "ErrImagePull")  # they alternate
    is_own_message = name == "terminated" and reason in ("Completed", "Error")
    return words(name, reason, str(details.get("exitCode", "")), is_own_message and details.get("message") and repr(details["message"]))


def container_view(status):
    name, is_running = status["name"], "running" in status["state"]
    view = {f"{name} state": words(state(status["state"]), status.get("started") and "started", status["ready"] and "ready"),
            f"{name} restarts": str(status["restartCount"]), f"{name} last": state(status.get("lastState"))}
    if is_running:
        members = sorted(key for key in ("containerID", "imageID", "allocatedResources", "volumeMounts") if status.get(key))
        sizes = [f"{kind}.{what}={amount}" for kind, amounts in sorted(status.get("resources", {}).items()) for what, amount in sorted(amounts.items())]
        view[f"{name} details"] = words(status["image"].split("/")[-1], *members, *sizes)
    return view


def pod_view(pod):
    if not pod:
        return {"pod": "absent"}
    status, metadata = pod["status"], pod["metadata"]
    deletion = {None: "", 0: "deleted"}.get(metadata.get("deletionGracePeriodSeconds"), "terminating")
    view = {"pod": words(status["phase"], status.get("reason"), deletion),
            "details": words(status.get("qosClass"), status.get("startTime") and "startTime",
                             status.get("observedGeneration", 0) >= metadata["generation"] - (deletion == "deleted") and "observed",
                             *(key for key in ("hostIPs", "podIPs") for _ in status.get(key, [])))}
    for condition in status.get("conditions", []):
        is_about_containers = condition.get("message", "").startswith("containers with")
        view[condition["type"]] = words(condition["status"], condition.get("reason"), is_about_containers and condition["message"].split(": ")[1])
    for key in ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"):
        for container in status.get(key, []):
            view |= container_view(container)
    return view


def events_view(events):
    """The reasons of each type, with the containers that they are about."""
    view = {}
    for kind in ("Normal", "Warning"):
        some = [event for event in events if event["type"] == kind and event["involvedObject"]["kind"] == "Pod"]
        reasons = {event["reason"] + event["involvedObject"].get("fieldPath", "").lstrip("abcdefghijklmnopqrstuvwxyzC.")
                   for event in some if event["reason"] not in TIMING_EVENTS}
        view[f"{kind} events"] = words(*sorted(reasons))
        view[f"{kind} events dropped"] = sum(event.get("count", 1) for event in some) >= EVENTS_MAX
    return view
