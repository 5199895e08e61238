"""Machines that boot systemd, and an operator's workstation. `run` provides the namespaces and the variables."""

import os
import subprocess
import time
from pathlib import Path

SCRATCH = Path(os.environ["SCRATCH"])
PACKAGE = Path(os.environ["PACKAGE"])
WAIT_SECONDS_MAX = 180
NUMBERS = (1, 2, 3)
SUBNET = "192.0.2"
HOSTS = "127.0.0.1 localhost\n" + "".join(f"{SUBNET}.{n} n{n}.example.com n{n}\n" for n in NUMBERS)
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
ENVIRONMENT = {"PATH": f"{SCRATCH}/usr/bin:{SYSTEM_PATH}", "HOME": str(SCRATCH)}
# Stands in for `ssh HOST COMMAND`.
SSH = f"""#!/bin/sh
init=$(pgrep --exact systemd --parent "$(cat "{SCRATCH}/$1.pid")") || exit
exec nsenter --all --target "$init" env --ignore-environment PATH={SYSTEM_PATH} bash -ec "cd ~root; $2"
"""


def execute(command, fails=False):
    """Returns all output of a command, which must succeed, or else fail if `fails` is set."""
    result = subprocess.run(
        command,
        cwd=SCRATCH,
        env=ENVIRONMENT,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=WAIT_SECONDS_MAX,
        check=False,
    )
    assert (result.returncode != 0) == fails, f"{command} exited with {result.returncode}:\n{result.stdout}"
    return result.stdout.strip()


def workstation(script):
    return execute(["bash", "-eo", "pipefail", "-c", script])


def retry(run, script):
    """Repeats a script until it succeeds."""
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while True:
        try:
            return run(script)
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.3)


def set_up_workstation():
    (SCRATCH / "hosts").write_text(HOSTS)
    workstation(f"""
        mount --no-mtab --types tmpfs tmpfs /run
        mount --bind hosts /etc/hosts
        ip link set lo up
        ip link add lan up type bridge
        ip address add {SUBNET}.254/24 dev lan
        dpkg-deb --extract {PACKAGE} .
    """)
    ssh = SCRATCH / "usr/bin/ssh"
    ssh.write_text(SSH)
    ssh.chmod(0o755)


class Machine:
    """A new Debian with an address of its own. The package is in root's home directory."""

    def __init__(self, number):
        self.name = name = f"n{number}"
        self.host = f"{name}.example.com"
        self.root = SCRATCH / name
        self.container = None
        workstation(f"""
            cp --archive {os.environ["IMAGE"]} {name}
            cp {PACKAGE} {name}/root
            cp hosts {name}/etc
            echo {name} >{name}/etc/hostname
            systemd-id128 new >{name}/etc/machine-id
            ip netns add {name}
            ip link add {name} up master lan type veth peer eth0 netns {name}
            ip -netns {name} address add {SUBNET}.{number}/24 dev eth0
            ip -netns {name} link set eth0 up
            ip -netns {name} link set lo up
        """)

    def boot(self):
        script = f"""
            for cgroup in {os.environ["CGROUPS"]}; do
                mkdir "$cgroup/$$"
                echo $$ >"$cgroup/$$/cgroup.procs"
            done
            echo $$ >{self.host}.pid
            exec systemd-nspawn --quiet --directory {self.name} --boot --register=no --keep-unit --link-journal=no \
                --resolv-conf=off --console=passive --network-namespace-path=/run/netns/{self.name} >/dev/null
        """
        self.container = subprocess.Popen(["sh", "-ec", script], cwd=SCRATCH, env=ENVIRONMENT, stdin=subprocess.DEVNULL)
        self.wait("systemctl is-active multi-user.target")

    def power_off(self):
        self.container.terminate()
        self.container.wait(WAIT_SECONDS_MAX)

    def run(self, script):
        return execute(["ssh", self.host, script])

    def fails(self, script):
        return execute(["ssh", self.host, script], fails=True)

    def wait(self, script):
        return retry(self.run, script)

    def show(self, unit, name):
        """A property of a unit."""
        return self.run(f"systemctl show --value --property {name} {unit}")
