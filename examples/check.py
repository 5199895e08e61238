"""Runs the examples against `trine dev`, as the guides describe. Start it with `check`."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parent
sys.path.insert(0, str(EXAMPLES.parent / "docs/site"))
import commands

WAIT_SECONDS_MAX = 300
# One in each shard of the cache.
ITEMS = ("tea", "soda", "juice")
NODES = {"n1": 8848, "n2": 8858, "n3": 8868}


def until(what: str, condition):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.3)


class Program:
    """A background process and its output."""

    def __init__(self, command: str, log: Path, environment: dict):
        self.log = log
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["bash", "-ec", command], stdout=output, stderr=output, cwd=log.parent, env=environment, start_new_session=True
            )

    def expect(self, pattern: str, offset: int = 0):
        def printed():
            assert self.process.poll() is None, f"the program of {self.log.name} has ended"
            return re.search(pattern, self.log.read_text()[offset:])

        until(f"{pattern!r} in {self.log.name}", printed)

    def expect_again(self, pattern: str):
        self.expect(pattern, len(self.log.read_text()))

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


class Cluster(contextlib.ExitStack):
    """A `trine dev`, and a folder in which programs run against it."""

    def __init__(self, folder: Path, secure: bool):
        super().__init__()
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (folder / "trine").symlink_to(os.environ["TRINE_BIN"])
        self.folder = folder
        self.secure = secure
        self.java_options = f'-Duser.home="{folder}"' + (' @"$EXAMPLES/java-tls.args"' if secure else "")
        self.environment = {
            "PATH": f"{folder}:{os.environ['PATH']}",
            "HOME": str(folder),
            "EXAMPLES": str(EXAMPLES),
            "PYTHONUNBUFFERED": "1",
        }

    def form(self):
        if not self.secure:
            self.start("trine", "trine dev --cache-cluster auto").expect(r"\bready in")
            return
        page = commands.Page(EXAMPLES.parent / "docs/develop/README.md")
        server, user = (content for _, _, mark, content in page.blocks() if "examples/check" in mark)
        self.start("trine", server).expect(r"\bready in")
        self.must(f"{user}\nenv -0 > environment")
        self.environment = dict(entry.split("=", 1) for entry in (self.folder / "environment").read_text().split("\0") if entry)
        # Unlike a stored login, a token file applies to every node and to the lab's port.
        login = 'curl --cacert ca.crt $TRINE_SERVER/nacos/v1/auth/login -d "username=nacos&password=$(cat admin.password)"'
        (self.folder / "token").write_text(json.loads(self.must(login))["accessToken"])
        self.environment["TRINE_TOKEN_FILE"] = "token"

    def start(self, name: str, command: str) -> Program:
        program = Program(command, self.folder / f"{name}.log", self.environment)
        self.callback(program.kill)
        return program

    def run(self, script: str) -> tuple[int, str]:
        # Without a terminal, curl would show its progress.
        script = script.replace("curl ", "curl --no-progress-meter ")
        if self.secure:
            # The lab's port has no TLS, so it gets the token only if the command names it.
            script = script.replace("trine lab ", "env -u TRINE_CA_FILE trine --server http://127.0.0.1:8847 lab ")
        done = subprocess.run(
            ["bash", "-ec", script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            cwd=self.folder, env=self.environment, timeout=WAIT_SECONDS_MAX,
        )
        return done.returncode, done.stdout

    def must(self, script: str) -> str:
        code, output = self.run(script)
        assert code == 0, f"{script}: {output}"
        return output

    def retry(self, script: str):
        until(script, lambda: self.run(script)[0] == 0)

    def without_each_node(self):
        """Kills the nodes in turn, because SDKs choose theirs at random. Yields the name of the dead one."""
        scheme = "https" if self.secure else "http"
        for node, survivor in zip(NODES, ("n2", "n3", "n1")):
            self.environment["TRINE_SERVER"] = f"{scheme}://127.0.0.1:{NODES[survivor]}"
            self.retry(f"trine cluster ok-to-stop {node}")
            self.must(f"trine lab kill {node}")
            yield node
            self.must(f"trine lab start {node}")


def checkout(item: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:8080/checkout/{item}", timeout=30) as answer:
        return answer.read().decode()


@contextlib.contextmanager
def traffic():
    """Sends requests to the shop, without retries. A single failure fails the test."""
    done = threading.Event()

    def send() -> int:
        for count, item in enumerate(itertools.cycle(ITEMS), 1):
            checkout(item)
            if done.wait(0.1):
                return count

    with concurrent.futures.ThreadPoolExecutor(1) as executor:
        sent = executor.submit(send)
        try:
            yield
        finally:
            done.set()
        print(f"{sent.result()} requests, none failed")


def shop(cluster: Cluster, folder: str = "shop"):
    profile = "-Dspring.profiles.active=tls" if cluster.secure else ""
    cluster.start("shop", f'"$EXAMPLES/{folder}/run" {cluster.java_options} {profile}').expect("The shop is open")
    blocks = commands.Page(EXAMPLES / "shop/README.md").blocks()
    walk = [step for _, _, mark, content in blocks if mark == "run" for step in commands.steps(content)]
    assert walk, "the README has no commands"
    with traffic():
        for command, expected in walk:
            if expected.strip() == "…":
                cluster.must(command)
            else:
                commands.check(cluster, command, expected)
            if command.startswith("trine drain"):
                assert all("8082" in checkout("tea") for _ in range(10)), "the drained instance still gets requests"
            if command.startswith("trine lab kill"):
                until("the failover of the cache", lambda: all("cache" in checkout(item) for item in ITEMS))
        for percent, _ in enumerate(cluster.without_each_node()):
            cluster.retry(f"trine config put catalog.yaml --content 'discount-percent: {percent}'")
            for port in (8081, 8082):
                until(f"the new price at {port}", lambda: f"{400 - 4 * percent} cents (catalog {port}, cache)" in checkout("tea"))


def shop_2023(cluster: Cluster):
    shop(cluster, "target/shop-2023")


def dubbo(cluster: Cluster):
    classes = '"$EXAMPLES/dubbo/target/classes:$EXAMPLES/dubbo/target/dependency/*"'
    java = f"java -XX:TieredStopAtLevel=1 {cluster.java_options} -cp {classes} dev.trine.greeter"
    cluster.start("provider", f"{java}.Provider").expect("provider is ready")
    consumer = cluster.start("consumer", f"{java}.Consumer")
    consumer.expect("hello Ada")
    for _ in cluster.without_each_node():
        consumer.expect_again(r"(?s)(hello Ada.*){5}")


def greeters(cluster: Cluster):
    python = '"$EXAMPLES/python/.venv/bin/python" "$EXAMPLES"/python'
    cluster.must("trine config put greeting.txt --content hello")
    programs = [
        cluster.start("go", '"$EXAMPLES/go/greeter"'),
        cluster.start("python", f"{python}/greeter.py"),
        cluster.start("nodejs", 'node "$EXAMPLES/nodejs/greeter.mjs"'),
    ]
    for program in programs:
        program.expect("config: hello")
        program.expect("instances:(?=.*:9001)(?=.*:9002)(?=.*:9003)")
    counter = cluster.start("cache", f"{python}/cache.py")
    counter.expect("visits: 2")
    for node in cluster.without_each_node():
        cluster.retry(f"trine config put greeting.txt --content without-{node}")
        for program in programs:
            program.expect(f"config: without-{node}")
        counter.expect_again("visits: ")
    # Registrations and subscriptions have survived, too.
    cluster.start("newcomer", "trine instance put greeter 127.0.0.1:9004")
    for program in programs:
        program.expect("instances:(?=.*:9001)(?=.*:9002)(?=.*:9003)(?=.*:9004)")


SCENARIOS = {
    "shop": shop,
    "shop-tls": shop,
    "shop-2023-tls": shop_2023,
    "dubbo": dubbo,
    "dubbo-tls": dubbo,
    "greeters": greeters,
    "greeters-tls": greeters,
}


def main() -> int:
    if os.getpid() != 1:
        sys.exit("This script changes the network. Run examples/check, which gives it one of its own.")
    # SDKs look for an address of their machine other than loopback.
    for change in ("link set lo up", "link add eth0 up type veth peer eth1", "link set eth1 up", "address add 192.0.2.1/24 dev eth0"):
        subprocess.run(["ip", *change.split()], check=True)
    failed = 0
    for name in sys.argv[1:] or SCENARIOS:
        scenario = SCENARIOS[name]
        folder = EXAMPLES / "target/runs" / name
        try:
            with Cluster(folder, secure=name.endswith("-tls")) as cluster:
                cluster.form()
                scenario(cluster)
            print(f"{name}: ok", flush=True)
        except (AssertionError, OSError, subprocess.TimeoutExpired, commands.Mismatch) as error:
            failed = 1
            print(f"{name}: FAILED: {error}\nlogs are in {folder}", flush=True)
    return failed


if __name__ == "__main__":
    sys.exit(main())
