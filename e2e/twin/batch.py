"""Runs scenarios at once on a new cluster. When each has reached its call of disturb(), the node is disturbed."""

import itertools
import threading

import spec
from clusters import CLUSTERS
from hosts import enter_private_network, until
from judges import Stillness
from play import Play
from target import serving


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Batch:
    """It takes over the network of its process. `rounds` counts the pods that have run to their end beside the scenarios."""

    def __init__(self, work, side, disturbance):
        enter_private_network()
        self.work, self.side, self.disturbance = work, side, disturbance
        self.cluster, self.rounds, self.resumed = CLUSTERS[side](work), 0, threading.Event()

    def count_rounds(self):
        play = Play(self, "rounds", None)
        play.create("Namespace", play.namespace)
        for number in itertools.count():
            play.pod_name = f"p{number}"
            play.create("Pod", play.pod_name, spec={
                "nodeName": "node", "restartPolicy": "Never", "automountServiceAccountToken": False, "hostNetwork": True,
                "containers": [{"name": "c", "image": spec.IMAGE, "command": ["sleep", "2"]}]})
            events = f"?fieldSelector=involvedObject.name={play.pod_name}"  # a kubelet sends its Events in order
            if until(lambda events=events: play.object()["status"]["phase"] in ("Succeeded", "Failed") and play.request("GET", "Event", events)[1]["items"], 120):
                self.rounds += 1
            play.delete()

    def await_rounds(self, count):
        wanted = self.rounds + count
        assert until(lambda: self.rounds >= wanted, 900), "the node runs no pods"

    def start(self):
        self.cluster.start()
        assert until(lambda: self.cluster.api.request("GET", "/api/v1/nodes/node")[0] == 200, 600), "the node does not register"
        in_background(self.cluster.api.follow_pods)
        in_background(self.count_rounds)
        self.await_rounds(1)

    def disturb(self, plays):
        for play in plays:
            play.arrived.wait()
        self.cluster.down(self.disturbance)
        for thread in [in_background(play.meanwhile) for play in plays if play.meanwhile]:
            thread.join()
        self.cluster.up(self.disturbance)
        self.await_rounds(2)
        if self.side == "kubernetes":
            Stillness(self, lambda: [play.view() for play in plays]).settle()
        self.resumed.set()

    def run(self, scenarios):
        """scenarios: by name, the function and its judge."""
        plays = {name: Play(self, name, judge) for name, (_, judge) in scenarios.items()}
        with serving(plays.values()):
            try:
                self.start()
                threads = [in_background(play.run, scenarios[name][0]) for name, play in plays.items()]
                if self.disturbance != "none":
                    self.disturb(plays.values())
                for thread in threads:
                    thread.join()
            finally:
                self.cluster.power_off()
