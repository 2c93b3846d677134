#!/usr/bin/env python3
"""Moves a pod of counter.c again and again while a client talks to it: moves.py KUBECONFIG POD MODE COUNT.

Prints each Move's status in a line, with "silentMillis": the longest time that the client had no answer. Stops at the first
move that fails, or after which the program is not what it was. This host needs routes to the pods.
"""
import json
import socket
import sys
import threading
import time

from history.client import Node, Session

MOVES = "/apis/katena.io/v1alpha1/namespaces/default/moves"
PODS = "/api/v1/namespaces/default/pods"
ASK_EVERY = 0.02
PATIENCE = 180


def watch(node, path, name):
    """Yields an object as it is, and after each change."""
    connection = node.connect(PATIENCE)
    while True:
        connection.request("GET", f"{path}?watch=1&fieldSelector=metadata.name={name}")
        for event in map(json.loads, connection.getresponse()):
            if event["type"] != "ERROR":
                yield event["object"]


class Client:
    """Asks the program at the address that the API gives for its pod."""

    def __init__(self, node, pod):
        self.address = None
        self.answers = []  # time, address, life, count
        self.answered = threading.Condition()
        threading.Thread(target=self.follow, args=(node, pod), daemon=True).start()

    def follow(self, node, name):
        for pod in watch(node, PODS, name):
            before, self.address = self.address, pod["status"].get("podIP")
            if self.address not in (before, None):
                threading.Thread(target=self.ask, args=(self.address,), daemon=True).start()

    def ask(self, address):
        while address == self.address:
            try:
                with socket.create_connection((address, 8080), timeout=ASK_EVERY) as connection:
                    connection.settimeout(5)
                    while connection.send(b"\n") and (line := connection.recv(64)):
                        with self.answered:
                            self.answers.append((time.monotonic(), address, *map(int, line.split())))
                            self.answered.notify()
                        time.sleep(ASK_EVERY)
            except OSError:
                time.sleep(ASK_EVERY)

    def until_elsewhere(self, address):
        """Waits for an answer from another address. Returns all since the last of the call before."""
        with self.answered:
            if not self.answered.wait_for(lambda: self.answers and self.answers[-1][1] != address, PATIENCE):
                sys.exit(f"the pod does not answer at {self.address}")
            answers, self.answers = self.answers, self.answers[-1:]
        return answers


def move(session, pod, mode):
    code, made = session.request("POST", MOVES, {
        "apiVersion": "katena.io/v1alpha1", "kind": "Move", "metadata": {"generateName": pod + "-"},
        "spec": {"pod": pod, "mode": mode}})
    if code != 201:
        return {"phase": "Refused", "reason": made.get("message")}
    statuses = (each["status"] for each in watch(session.node, MOVES, made["metadata"]["name"]))
    return next(status for status in statuses if status["phase"] in ("Succeeded", "Failed"))


def main(kubeconfig, pod, mode, count):
    node = Node(kubeconfig, kubeconfig)
    session, client = Session(node), Client(node, pod)
    answers = client.until_elsewhere(None)
    for number in range(1, int(count) + 1):
        status = move(session, pod, mode)
        if status["phase"] != "Succeeded":
            sys.exit(f"move {number}: {status}")
        answers = client.until_elsewhere(answers[-1][1])
        times, _, lives, counts = zip(*answers, strict=True)
        if list(counts) != sorted(set(counts)) or len(set(lives)) != (1 if mode == "Memory" else 2):
            sys.exit(f"move {number}: the program has not gone on from where it was: {answers}")
        silent = max(times[i] - times[i - 1] for i in range(1, len(times)))
        print(json.dumps({**status, "silentMillis": round(silent * 1000)}), flush=True)


main(*sys.argv[1:])
