"""Deploys a cluster with the commands of the manual, and then does to it what operators and their tools do."""

import json
import re
import shlex
import sys
import time
from contextlib import contextmanager
from pathlib import Path

from machines import NUMBERS, PACKAGE, Machine, retry, set_up_workstation, workstation

GUIDE = "deploy/systemd.md"
BACKUP_GUIDE = "operate/backup.md"
CACHES_GUIDE = "operate/cache/several.md"
SETTINGS = "/etc/trine/trine.toml"
CHECK = f"sudo -u trine trine server --file {SETTINGS} --check"
MISSPELL = "s/max_memory/maxmemory/"
# Longer than one extension of the timeout.
SLOW_LOAD_SECONDS = 25


def manual(page, heading):
    """The first shell block after a heading of the manual."""
    section = Path("docs", page).read_text().split(f"# {heading}\n")[1]
    return re.search(r"```sh[^\n]*\n(.*?)```", section, re.DOTALL)[1]


@contextmanager
def edited_settings(node, expression):
    node.run(f"cp {SETTINGS} saved.toml; sed --in-place {shlex.quote(expression)} {SETTINGS}")
    yield
    node.run(f"cp saved.toml {SETTINGS}")


@contextmanager
def drop_in(node, unit, *lines):
    directory = f"/etc/systemd/system/{unit}.service.d"
    text = shlex.quote("\n".join(["[Service]", *lines]))
    node.run(f"mkdir {directory}; echo {text} >{directory}/test.conf; systemctl daemon-reload")
    yield
    node.run(f"rm -r {directory}; systemctl daemon-reload")


def deploy(nodes):
    for node in nodes:
        node.run(manual(GUIDE, "1. Install Trine"))
    workstation(manual(GUIDE, "2. Generate the cluster's files"))
    workstation(manual(GUIDE, "3. Copy the files to the nodes"))
    # One after another, so the first start must succeed without a cluster.
    for node in nodes:
        node.run(manual(GUIDE, "4. Start the nodes"))
        node.run("trine health --live")
    retry(workstation, f"({manual(GUIDE, '5. Log in and verify')}) |& tee /dev/stderr | grep 'nothing needs attention'")


def versions(nodes):
    version = workstation("trine --version").split()[1]
    assert workstation("trine cluster members").split().count(version) == len(nodes)


def invalid_settings(nodes):
    node = nodes[0]
    with edited_settings(node, MISSPELL):
        node.fails("systemctl restart trine")
        assert node.show("trine", "ActiveState") == "failed"
        node.wait("journalctl -u trine -p err | grep max_memory")
    node.run("systemctl start trine")


def damaged_data(nodes):
    node = nodes[0]
    node.run("systemctl stop trine; cp --archive /var/lib/trine intact")
    node.run("find /var/lib/trine -type f -exec shred --iterations 1 --exact {} +")
    node.fails("systemctl start trine")
    node.run("systemctl stop trine; rm -r /var/lib/trine; mv intact /var/lib/trine; systemctl start trine")


def long_load(nodes):
    node = nodes[0]
    delay = f"inject=openat:delay_enter={SLOW_LOAD_SECONDS}s:when=1"
    slow_disk = f"strace -Df -o /dev/null -P /var/lib/trine/cache/appendonlydir -e {delay}"
    start = f"ExecStart={slow_disk} trine server --file {SETTINGS}"
    node.run("systemctl stop trine")
    with drop_in(node, "trine", "TimeoutStartSec=10", "SystemCallFilter=", "ExecStart=", start):
        began = time.monotonic()
        node.run("systemctl start trine")
        started = time.monotonic()
        assert started - began >= SLOW_LOAD_SECONDS
        log = f"journalctl _SYSTEMD_INVOCATION_ID={node.show('trine', 'InvocationID')}"
        node.wait(f"{log} | grep 'keys of the cache read from disk'")
        assert time.monotonic() - started < SLOW_LOAD_SECONDS / 2, "the start must wait for the cache"
    node.run("systemctl restart trine")


def busy_port(nodes):
    node = nodes[0]
    node.run("systemctl stop trine")
    node.run("systemd-run --unit squatter --socket-property ListenStream=0.0.0.0:8848 sleep infinity")
    node.fails("systemctl start trine")
    # By default, systemd gives up after five starts.
    node.wait('[ "$(systemctl show --value --property NRestarts trine)" -gt 5 ]')
    node.run("systemctl stop 'squatter.*'")
    node.wait("systemctl is-active trine")


def reload(nodes):
    node = nodes[0]
    process = node.show("trine", "MainPID")
    with edited_settings(node, MISSPELL):
        node.fails("systemctl reload trine")
    with edited_settings(node, "s/512MiB/256MiB/"):
        node.run("systemctl reload trine")
        node.wait("journalctl -u trine | grep 'settings reloaded.*cache.max_memory'")
    node.run("systemctl reload trine")
    assert node.show("trine", "MainPID") == process


def other_volume(nodes):
    node = nodes[1]
    with edited_settings(node, "s,/var/lib/trine,/srv/trine,"):
        assert "cannot write to /srv" in node.fails(CHECK)
    with edited_settings(node, "s,/var/lib/trine,/usr/local/trine,"):
        assert "no data below /usr" in node.run(f"install -d -o trine /usr/local/trine; {CHECK}")
    node.run("mkdir /volume; echo '/volume /srv none bind' >>/etc/fstab; systemctl daemon-reload; mount /srv")
    node.run("systemctl stop trine")
    node.run(manual(GUIDE, "Keep the data on another volume"))
    node.run(f"sed --in-place s,/var/lib/trine,/srv/trine, {SETTINGS}; {CHECK}")
    node.run("umount /srv; systemctl start trine; mountpoint /srv")


def backup(nodes):
    node = nodes[0]
    workstation(manual(BACKUP_GUIDE, "Schedule backups") + f"cp backup-token {node.root}/root")
    node.run(manual(BACKUP_GUIDE, "systemd"))
    node.run("trine backup verify /var/lib/trine-backup/*")
    server_root = f"/proc/{node.show('trine', 'MainPID')}/root"
    secrets = ["/etc/trine/admin-password", "/etc/trine/cluster-secret", "/etc/trine/tls.key", "/var/lib/trine"]
    probes = [f"ExecStart=test ! -r {root}{secret}" for root in ("", server_root) for secret in secrets]
    with drop_in(node, "trine-backup", "ExecStart=", *probes):
        node.run("systemctl start trine-backup")
    with drop_in(node, "trine-backup", "RestartSec=10"):
        node.run("rm /var/lib/trine-backup/*; systemctl stop trine; systemctl start --no-block trine-backup")
        node.wait("systemctl show --property SubState trine-backup | grep auto-restart")
        node.run("systemctl start trine")
        node.wait("trine backup verify /var/lib/trine-backup/*")


def further_cache(nodes):
    """Adds a cache, uses it, and removes it."""
    for node in nodes:
        node.run(manual(CACHES_GUIDE, "Start the cache"))
    workstation(manual(CACHES_GUIDE, "Create the logins"))
    retry(workstation, f"({manual(CACHES_GUIDE, 'Connect applications')}) | grep -x 1")
    workstation(manual(CACHES_GUIDE, "Watch and back up"))
    assert "systemctl restart trine@queue" in nodes[0].run(f"dpkg --install {PACKAGE.name}")
    workstation(manual(CACHES_GUIDE, "Restart and upgrade"))
    assert "first" in workstation("trine cache get jobs --cache queue")
    workstation(manual(CACHES_GUIDE, "Remove a cache"))
    retry(workstation, "trine cluster warnings |& tee /dev/stderr | grep 'nothing needs attention'")
    workstation("trine backup create without-queue.backup")


def package_upgrade(nodes):
    """To a package with other default settings."""
    node = nodes[2]
    before = (node.run(f"cat {SETTINGS}"), node.show("trine", "MainPID"))
    node.run(f"""
        dpkg-deb --raw-extract {PACKAGE.name} next
        find next -name trine.toml -exec sed --in-place '1i # Changed.' {{}} +
        dpkg-deb -Znone --build next
    """)
    # Without input, dpkg fails at a prompt.
    node.run("dpkg --install next.deb")
    assert (node.run(f"cat {SETTINGS}"), node.show("trine", "MainPID")) == before
    node.run("systemctl restart trine")


def reboot(nodes):
    """The first machine must finish its boot without a quorum."""
    for node in nodes:
        node.power_off()
    for node in nodes:
        node.boot()
        node.run("systemctl is-active trine")


def journal(nodes):
    warnings = "journalctl -u trine -p warning -o cat"
    nodes[2].run("systemctl kill --signal STOP trine")
    line = json.loads(nodes[0].wait(f"{warnings} | grep -m 1 'member down.*\"member\":\"n3\"'"))
    nodes[2].run("systemctl kill --signal KILL trine")
    assert line["node"] == "n1", line
    assert '"level":"info"' not in nodes[0].run(warnings)
    for node in nodes:
        # Audit records identify a member by its ID, which never changes.
        log = node.run("journalctl -u trine -o cat | grep -v '\"msg\":\"audit\"'")
        unnamed = re.findall(r'.*(?<!_id":")\bn\d{5,}.*', log)
        assert not unnamed, "\n".join(unnamed)


def purge(nodes):
    node = nodes.pop()
    node.run("trine init --add-cache pages; systemctl enable --now trine@pages")
    node.run("dpkg --purge trine")
    node.fails("systemctl is-active trine")
    node.fails("systemctl is-active trine@pages")
    assert not node.run("find /etc/systemd/system -type l -name 'trine*'")
    node.run(f"test ! -e {SETTINGS}; test -d /var/lib/trine/cache")


SCENARIOS = [
    versions,
    invalid_settings,
    damaged_data,
    long_load,
    busy_port,
    reload,
    other_volume,
    backup,
    further_cache,
    package_upgrade,
    reboot,
    journal,
    purge,
]


def main(names):
    known = {scenario.__name__: scenario for scenario in SCENARIOS}
    if not set(names) <= set(known):
        sys.exit(f"the scenarios are: {' '.join(known)}")
    set_up_workstation()
    nodes = [Machine(number) for number in NUMBERS]
    for node in nodes:
        node.boot()
    try:
        for scenario in [deploy, *(known[name] for name in names or known)]:
            began = time.monotonic()
            scenario(nodes)
            for node in nodes:
                node.wait("trine health")
            print(f"{scenario.__name__}: passed in {time.monotonic() - began:.0f} s")
    except Exception:
        for node in nodes:
            print(workstation(f"journalctl --root {node.root} --unit 'trine*' --lines 20"))
        raise


if __name__ == "__main__":
    main(sys.argv[1:])
