"""Hosts made of namespaces, which can be switched off and on. Their disks are directories."""

import contextlib
import ctypes
import os
import signal
import subprocess
import threading
import time
import uuid
from pathlib import Path

NODE_ADDRESS = "10.99.0.1"
TEST_ADDRESS = "10.99.0.254"  # of the test itself, and of a control plane that is not on the node
CGROUPS = Path("/sys/fs/cgroup")
CLONE_NEWNET = 0x40000000


def shell(commands):
    subprocess.run(["bash", "-ec", commands], check=True)


def until(condition, seconds=180, pause=0.2):
    """Returns the first true value of condition(), or None. A missing key or file counts as false."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(LookupError, TypeError, OSError):
            if value := condition():
                return value
        time.sleep(pause)
    return None


def enter_private_network():
    """Moves this process into a new network, whose only link is a bridge for the node. Call it before a thread starts."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "unshare")
    shell(f"ip link set lo up; ip link add lan type bridge; ip addr add {TEST_ADDRESS}/24 dev lan; ip link set lan up")


class Host:
    """Processes with their own /run, /var/lib and /var/log. The first one is a shell that runs what it is sent."""

    namespaces = "--pid"

    def __init__(self, disk):
        self.disk, self.init, self.lock = disk, None, threading.Lock()
        for name in ("lib", "log"):
            (disk / name).mkdir(parents=True)
        (disk / "resolv.conf").write_text(f"nameserver {TEST_ADDRESS}\n")

    def path(self, name):
        """Where the test finds a file of the running host."""
        return Path(f"/proc/{self.pid}/root{name}")

    def power_on(self, before=""):
        command = f"{before}\nexec unshare {self.namespaces} --fork --kill-child --mount-proc bash 2>>{self.disk}/log/init.log"
        self.init = subprocess.Popen(["bash", "-ec", command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.run(f"""mount --bind {self.disk}/lib /var/lib; mount --bind {self.disk}/log /var/log; mount -t tmpfs none /run
            [ ! -e /etc/resolv.conf ] || mount --bind {self.disk}/resolv.conf /etc/resolv.conf
            echo {uuid.uuid4()} >/run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id""")
        self.pid = int(Path(f"/proc/{self.init.pid}/task/{self.init.pid}/children").read_text())

    def power_off(self):
        if self.init:
            os.kill(self.pid, signal.SIGKILL)
            self.init.communicate()
            self.init = None

    def run(self, commands):
        """Returns what the commands print, and raises an error if one fails."""
        with self.lock:
            print(f"(set -e; {commands}\n) </dev/null >{self.disk}/output 2>&1; echo $?", file=self.init.stdin, flush=True)
            status, output = self.init.stdout.readline(), (self.disk / "output").read_text()
        if status != "0\n":
            raise RuntimeError(f"{commands}: {output}")
        return output.strip()

    def spawn(self, name, command):
        self.run(f"{' '.join(command.split())} >>/var/log/{name}.log 2>&1 & echo $! >/run/{name}.pid")

    def pid_of(self, name):
        return self.run(f"cat /run/{name}.pid")

    def end(self, pid, signal_name):
        self.run(f"kill -{signal_name} {pid}; while [ -e /proc/{pid} ]; do sleep 0.1; done")


class Machine(Host):
    """A host that also has its own network and cgroups, so that a reboot leaves nothing but its disk."""

    namespaces = "--pid --net --cgroup"

    def __init__(self, disk):
        super().__init__(disk)
        name = f"twin-{uuid.uuid4().hex[:8]}"
        mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
        self.hierarchies = [(kind, Path(path), options) for _, path, kind, options, *_ in mounts if kind in ("cgroup", "cgroup2")
                            and Path(path).is_relative_to(CGROUPS)]
        self.cgroups = [path / name for _, path, _ in self.hierarchies]
        self.is_unified = (CGROUPS / "cgroup.controllers").exists()

    def power_on(self):
        for cgroup in self.cgroups:
            cgroup.mkdir()
            for name in ("cpuset.cpus", "cpuset.mems"):
                if not self.is_unified and (cgroup / name).exists():
                    (cgroup / name).write_text((cgroup.parent / name).read_text())
            if (cgroup / "cpu.shares").exists():  # all its processes together would count as one
                (cgroup / "cpu.shares").write_text("3072")
        if self.is_unified:
            shell(f"sed 's/[a-z]\\+/+&/g' {CGROUPS}/cgroup.controllers >{CGROUPS}/cgroup.subtree_control")
        super().power_on("; ".join(f"echo $$ >{cgroup}/cgroup.procs" for cgroup in self.cgroups))
        self.mount_cgroups()
        shell(f"ip link add node type veth peer name eth0 netns {self.pid}; ip link set node master lan up")
        self.run(f"""mount --make-rshared /; ip link set lo up; ip link set eth0 address 02:00:00:00:00:01 up
            ip addr add {NODE_ADDRESS}/24 dev eth0; ip route add default via {TEST_ADDRESS}""")

    def mount_cgroups(self):
        """With cgroup v2, a cgroup that passes controllers on may have no processes."""
        if self.is_unified:
            (self.cgroups[0] / "init").mkdir()
            for pid in (self.init.pid, self.pid):
                (self.cgroups[0] / "init/cgroup.procs").write_text(str(pid))
            self.run(f"""umount {CGROUPS}; mount -t cgroup2 none {CGROUPS}
                sed 's/[a-z]\\+/+&/g' {CGROUPS}/cgroup.controllers >{CGROUPS}/cgroup.subtree_control""")
        else:
            self.run("; ".join(f"umount {path}; mount -t {kind} -o {options} {kind} {path}" for kind, path, options in self.hierarchies))

    def power_off(self):
        if self.init:
            subprocess.run(["ip", "link", "del", "node"], check=False)
        super().power_off()
        for top in self.cgroups:
            for directory, _, _ in os.walk(top, topdown=False):
                until(lambda directory=directory: os.rmdir(directory) or True, 10)
