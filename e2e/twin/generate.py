"""Scenarios that a number generates: a pod from the parts of its spec, and a random life for it.

The generator has no model of the right outcome. It only chooses among the steps that fit the containers which are running.
"""

import random

import spec

RESTART_CODE, RESTART_ALL_CODE = 42, 88
STARTS_MAX = 3  # of one container; the next would wait for 40 s


class Life:
    def __init__(self, number, play):
        self.random, self.play = random.Random(number), play
        self.containers, self.kinds, self.volumes = {}, {}, {}
        self.debugged = False

    def chance(self, percent):
        return self.random.randrange(100) < percent

    # ---- the pod ----

    def add_container(self, name, kind):
        on_term = self.random.choice(["exit 0", "exit 0", "exit 143", spec.IGNORE])
        mounts, first = self.draw_volume() if self.chance(40) else ({}, "")
        members = self.draw_restart_policy(kind)
        if kind != "init":
            members |= self.draw_probes(name) | self.draw_hooks(name)
        if self.chance(20):
            first += "; echo $NAME >/dev/termination-log"
        if self.chance(25):
            members["resources"] = {"requests": {"memory": "1Mi"}, "limits": {"memory": "64Mi"}}
        self.kinds[name] = kind
        self.containers[name] = spec.container(name, first.lstrip("; "), on_term, mounts=mounts, **members)

    def draw_restart_policy(self, kind):
        rules = [spec.rule("RestartAllContainers", RESTART_ALL_CODE)] if self.chance(15) else []
        if kind == "sidecar":
            return {"restartPolicy": "Always", "restartPolicyRules": rules}
        if self.chance(20):
            rules.append(spec.rule("Restart", RESTART_CODE) if self.chance(70) else spec.rule("Restart", 0, 1, operator="NotIn"))
        policies = ["Never", "OnFailure"] + (["Always"] if kind == "app" else [])
        return {"restartPolicy": self.random.choice(policies), "restartPolicyRules": rules} if rules or self.chance(15) else {}

    def draw_probes(self, name):
        members = {}
        for make, percent in ((spec.startup, 25), (spec.readiness, 30), (spec.liveness, 35)):
            if self.chance(percent):
                members |= make(name, "exec" if self.chance(10) else "http")
        if self.chance(70):
            self.play.touch(f"{name}.ready")
        return members

    def draw_hooks(self, name):
        hooks = {}
        for when, percent in (("postStart", 20), ("preStop", 35)):
            if self.chance(percent):
                failing = [spec.hook(name, when, "exit 1")] if when == "preStop" else []
                hooks |= self.random.choice([spec.hook(name, when), spec.hook(name, when), spec.http_hook(name, when),
                                             spec.http_hook(name, when, 500), *failing])
        return {"lifecycle": hooks} if hooks else {}

    def draw_volume(self):
        """Returns the mounts, and a command that logs what the container finds there."""
        count = "echo >>/v/$NAME; log has $(wc -l </v/$NAME)"
        name, source, first = self.random.choice([
            ("disk", {"emptyDir": {}}, count),
            ("memory", {"emptyDir": {"medium": "Memory"}}, count),
            ("config", {"configMap": {"name": "data"}}, "log has $(ls /v)"),
            ("secret", {"secret": {"secretName": "data", "defaultMode": 0o440}}, "log has $(stat -Lc %a /v/key)"),
            ("projected", {"projected": {"sources": [{"downwardAPI": {"items": [
                {"path": "name", "fieldRef": {"fieldPath": "metadata.name"}}]}}]}}, "log has $(cat /v/name)")])
        self.volumes[name] = source
        return {"/v": {"name": name, **({"subPath": "part"} if "emptyDir" in source and self.chance(30) else {})}}, first

    def create_pod(self):
        for index in range(self.random.choice([0, 0, 1, 1, 2, 3])):
            kind = self.random.choice(["init", "sidecar"])
            self.add_container(f"{kind}{index}", kind)
        for index in range(self.random.choice([1, 1, 2])):
            self.add_container(f"app{index}", "app")
        self.play.create("ConfigMap", "data", data={"key": "value"})
        self.play.create("Secret", "data", stringData={"key": "value"})
        self.grace = self.random.choice([900, 900, 10])
        self.play.pod(*(c for name, c in self.containers.items() if self.kinds[name] == "app"),
                      init=[c for name, c in self.containers.items() if self.kinds[name] != "app"], volumes=self.volumes,
                      restart=self.random.choice(["Always", "OnFailure", "Never"]), grace=self.grace,
                      securityContext={"fsGroup": 2000} if self.chance(15) else {})

    # ---- its life ----

    def possible_steps(self, running):
        """Returns (weight, label, action, whether the action can be done while the node is down)."""
        play, steps = self.play, []
        for name in running:
            container, kind = self.containers.get(name, {}), self.kinds.get(name, "ephemeral")
            if kind == "init":
                steps.append((30, f"{name} exits with 0", lambda name=name: play.exit(name, 0), True))
            if "startupProbe" in container and not play.has(f"{name}.up"):
                steps.append((30, f"{name} is up", lambda name=name: play.touch(f"{name}.up"), True))
            if "readinessProbe" in container:
                change = play.remove if play.has(f"{name}.ready") else play.touch
                steps.append((2, f"{name} changes its readiness", lambda name=name, change=change: change(f"{name}.ready"), True))
            if max(map(play.starts, play.names)) < STARTS_MAX:
                steps += self.ending_steps(name, container, kind)
        if not self.debugged:
            steps.append((1, "a debugger is added", self.debug, False))
        if max(map(play.starts, play.names)) < STARTS_MAX:
            steps.append((1, "the sandbox dies", lambda: play.sandbox_killer()(), False))
        steps.append((0.5, "the deadline passes", lambda: play.patch("Pod", "p", spec={"activeDeadlineSeconds": 1}), False))
        return steps

    def ending_steps(self, name, container, kind):
        play = self.play
        codes = {0, 1, *(RESTART_ALL_CODE if rule["action"] != "Restart" else RESTART_CODE for rule in container.get("restartPolicyRules", []))}
        steps = [(2 if code < 2 else 6, f"{name} exits with {code}", lambda code=code: play.exit(name, code), True) for code in sorted(codes)]
        if "livenessProbe" in container and ("startupProbe" not in container or play.has(f"{name}.up")):
            steps.append((5, f"{name} hangs", lambda: play.remove(f"{name}.live"), False))
        if kind in ("app", "sidecar") and play.status_of(name).get("image", "").endswith("busybox:1"):
            steps.append((1, f"{name} gets another image", lambda: play.set_image(name), False))
        return steps

    def debug(self):
        self.debugged = True
        self.play.add_ephemeral(spec.container("debug"))

    def release_stopping(self):
        """Lets the containers exit that ignore SIGTERM. Until then, Kubernetes' kubelet does nothing else for their pod."""
        play = self.play
        for _ in range(6):
            last = {name: line for line in play.log() for name, word, *_ in [line.split()] if word in ("start", "TERM")}
            stopping = [name for name in play.running() if last.get(name) == f"{name} TERM"]
            if not stopping:
                return
            code = self.random.choice([0, 0, 1])
            play.exit(stopping[0], code)
            play.see(f"{stopping[0]} stops with {code}", slow=self.slow())

    def slow(self):
        return self.grace if self.grace < 60 else 0

    def run(self):
        play = self.play
        self.create_pod()
        play.see("created")
        steps = self.random.randrange(3, 7)
        disturbed_step = self.random.randrange(steps)
        for number in range(steps):
            choices = self.possible_steps(play.running()) if play.running() else [(1, "", None, False)]
            _, label, action, can_be_meanwhile = self.random.choices(choices, [choice[0] for choice in choices])[0]
            if number == disturbed_step:
                play.disturb(action if can_be_meanwhile else None, slow=self.slow())
            elif action:
                action()
                play.see(label, slow=self.slow())
            self.release_stopping()
        play.delete()
        play.see("deleted", slow=self.slow())
        self.release_stopping()


def generated(number):
    def function(play):
        Life(number, play).run()
    function.sources, function.needs_runtime, function.is_thorough = [], False, False
    return function
