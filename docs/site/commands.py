#!/usr/bin/env python3
"""Runs the commands of the README and the manual, and compares their output with the one on the page.

`commands.py [PAGE...]` starts a `trine dev` for each page. The word after the language of a code block decides:

    ```sh run                  a script; it must end with exit code 0
    ```console run             commands after `$ `; the lines below each are its output
    ```sh start                replaces the page's cluster by a `trine dev` with the options in the first line
    ```sh no-run="REASON"      is listed with the reason. Blocks with programs such as `systemctl` need no reason

A comment `<!-- run` … `-->` is a script that readers do not need, for example to write a file.
A page with the comment `<!-- run with auth -->` gets a cluster with `--auth on`, and begins logged in as its administrator.
In the output, `…` stands for any text. Times and names of nodes may differ. After `# 40 s later`, a command is repeated
for that long until the output is right. A command that ends with `&` runs for as long as its cluster.
A Chinese page is not run if it differs from the English one only in its prose and comments, and that one is run.
"""

import concurrent.futures
import os
import pty
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import termios
import textwrap
import time
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/launcher"))
from launcher import Process, trine_binary, trine_command

API_PORT = 8848
LAB_PORT = 8847
REDIS_PORT = 6379
PORT_DISTANCE = 10
# For pages that start no cluster of their own. A replicated cache needs seconds to get its first lease.
QUICK_START = ("--cache-replicas=0",)
AUTH = ("--auth=on", "--admin-password-file=password")
COMMAND_SECONDS_MAX = 60
# A loaded machine may need more time than the page says.
PATIENCE_SECONDS = 20

# In lists, blocks are indented.
BLOCK = re.compile(r"^( *)```(sh|bash|shell|console)\b *([^\n]*)\n(.*?)^\1``` *$|^<!-- run\n(.*?)^-->$", re.M | re.S)
DEV_OPTIONS = re.compile(r"(?:trine|cargo run --) dev\b([^#\n]*)")
NO_RUN = re.compile(r'no-run="([^"]+)"')
ELSEWHERE = re.compile(r"\b(sudo|systemctl|journalctl|ssh|docker|kubectl|helm|cargo)\b")
LATER = re.compile(r"# (\d+) (?:s later|秒后)")
COMMENT = re.compile(r"(?:^| +)# .*", re.M)
VARYING = [
    (re.compile(r"\x1b\[[0-9;?]*[a-zA-Z]"), ""),
    (re.compile(r"\b\d{4}-\d\d-\d\dT"), ""),
    (re.compile(r"\b\d\d:\d\d:\d\d(\.\d+)?Z?"), "<time>"),
    (re.compile(r"\(\d+ (ms|s|min) ago\)"), "(<time> ago)"),
    # The log also has entries of the cluster itself, such as the names of its nodes.
    (re.compile(r"\bpublished, revision \d+"), "published, revision <index>"),
    # The width of a table depends on its content.
    (re.compile(r"([─═┄ ])\1+"), r"\1"),
]


class Mismatch(Exception):
    pass


@dataclass
class Page:
    path: Path
    failures: list[str] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
    commands: int = 0

    def blocks(self):
        """Line, language, words after it, and content of each block."""
        text = self.path.read_text()
        for match in BLOCK.finditer(text):
            line = text.count("\n", 0, match.start()) + 1
            _, language, mark, content, hidden = match.groups()
            yield (line, "sh", "run", hidden) if hidden else (line, language, mark, textwrap.dedent(content))

    def script(self) -> list:
        """All that decides the result of a run: the kind of cluster, and the commands with their delays and output."""
        blocks = [(language, content) for _, language, mark, content in self.blocks() if mark in ("run", "start")]
        setup = re.findall(r"<!-- run .*-->", self.path.read_text())
        return [setup, *((language, LATER.findall(content), COMMENT.sub("", content)) for language, content in blocks)]

    def repeats_one_of(self, paths: list[Path]) -> bool:
        name = self.path.relative_to(ROOT).as_posix()
        english = ROOT / name.replace("docs/zh/", "docs/").replace(".zh-CN", "")
        return english != self.path and english in paths and Page(english).script() == self.script()


class Server(Process):
    """A `trine dev` on free ports, and a shell in an empty folder that knows the command `trine`."""

    def __init__(self, folder: Path, options=QUICK_START):
        super().__init__(folder, trine_command("dev", *options))
        self.folder = folder
        self.jobs = []
        (folder / "bin").mkdir()
        (folder / "bin/trine").symlink_to(trine_binary())
        (folder / "work").mkdir()
        # While n1 is down, commands look for the lab one port below it. Another program may have that port.
        while (ports := self.start())[LAB_PORT] + 1 != ports[API_PORT]:
            self.kill()
        self.ports = {str(shown): str(real) for shown, real in ports.items()}
        self.environment = {
            "PATH": f"{folder}/bin:{os.environ['PATH']}",
            "HOME": str(folder),
            "LANG": "C.UTF-8",
            "TERM": "dumb",  # no progress bars
            "NO_COLOR": "1",
        }

    def start(self) -> dict[int, int]:
        """Returns the real port for each one in the pages."""
        self.spawn()
        message = self.await_ready()
        addresses = {}
        for position, node in enumerate(message["nodes"]):
            addresses[API_PORT + position * PORT_DISTANCE] = node["api"]
            addresses.update(enumerate(node["redis"], REDIS_PORT + position * PORT_DISTANCE))
        addresses |= {LAB_PORT: message["lab"], REDIS_PORT: message["redis"]}
        return {shown: int(address.split(":")[1]) for shown, address in addresses.items()}

    def kill(self):
        for job in self.jobs:
            job.kill()
            job.wait()
        super().kill()

    def default_server(self) -> str:
        """Where a command without options would go if the cluster had the ports of the pages: to n1, or else to the lab."""
        with socket.socket() as probe:
            is_up = probe.connect_ex(("127.0.0.1", int(self.ports[str(API_PORT)]))) == 0
        return f"http://127.0.0.1:{self.ports[str(API_PORT if is_up else LAB_PORT)]}"

    def run(self, script: str) -> tuple[int, str]:
        """Runs a script in a terminal. Returns its exit code and output, both with the ports of the pages."""
        for shown, real in self.ports.items():
            script = re.sub(rf"\b{shown}\b", real, script)
        self.environment["TRINE_SERVER"] = self.default_server()
        if script.endswith(" &"):
            command = ["bash", "-c", f"exec {script.removesuffix('&')}"]
            self.jobs.append(subprocess.Popen(command, cwd=self.folder / "work", env=self.environment))
            return 0, ""
        terminal, shell_side = pty.openpty()
        termios.tcsetwinsize(shell_side, (50, 200))
        shell = subprocess.Popen(
            ["bash", "-euo", "pipefail", "-c", script],
            stdin=subprocess.DEVNULL, stdout=shell_side, stderr=shell_side,
            cwd=self.folder / "work", env=self.environment, start_new_session=True,
        )
        os.close(shell_side)
        with concurrent.futures.ThreadPoolExecutor(1) as reader:
            output = reader.submit(read_all, terminal)
            try:
                code = shell.wait(COMMAND_SECONDS_MAX)
            except subprocess.TimeoutExpired:
                code = -1
            # Also ends what the script has left in the background.
            try:
                os.killpg(shell.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            shell.wait()
            text = output.result()
        os.close(terminal)
        for shown, real in self.ports.items():
            text = re.sub(rf"\b{real}\b", shown, text)
        return code, text if code >= 0 else f"{text}\n(ended after {COMMAND_SECONDS_MAX} s)"


def read_all(terminal: int) -> str:
    parts = []
    while True:
        try:
            part = os.read(terminal, 65536)
        except OSError:  # The last process has closed the terminal.
            part = b""
        if not part:
            return b"".join(parts).decode(errors="replace").replace("\r\n", "\n")
        parts.append(part)


def matches(expected: str, found: str) -> bool:
    for pattern, replacement in VARYING:
        expected, found = pattern.sub(replacement, expected), pattern.sub(replacement, found)
    lines = [line.rstrip() for line in expected.strip().split("\n")]
    pattern = "\n".join(re.escape(line).replace("…", ".*" if line != "…" else r"[\s\S]*") for line in lines)
    return re.fullmatch(pattern, "\n".join(line.rstrip() for line in found.strip().split("\n"))) is not None


def steps(content: str):
    """Commands of a `console` block, each with its expected output."""
    for part in re.split(r"^\$ ", content, flags=re.M)[1:]:
        lines = part.split("\n")
        end = next(index for index, line in enumerate(lines) if not line.endswith("\\")) + 1
        yield "\n".join(lines[:end]), "\n".join(lines[end:])


def check(server: Server, command: str, expected: str):
    later = LATER.search(command)
    deadline = time.monotonic() + (int(later[1]) + PATIENCE_SECONDS if later else 0)
    while True:
        _, found = server.run(command)
        if matches(expected, found):
            return
        if time.monotonic() > deadline:
            raise Mismatch(f"$ {command}\n--- on the page\n{expected.strip()}\n--- now\n{found.strip()}")
        time.sleep(1)


def run_block(server: Server, page: Page, language: str, content: str):
    if language == "console":
        for command, expected in steps(content):
            page.commands += 1
            check(server, command, expected)
        return
    page.commands += 1
    deadline = time.monotonic() + PATIENCE_SECONDS
    code, output = server.run(content)
    # A query of all nodes waits one second for each, which a loaded machine can exceed. A node that stays silent still fails.
    while code != 0 and "error[silent]" in output and time.monotonic() < deadline:
        code, output = server.run(content)
    if code != 0:
        raise Mismatch(f"{content.strip()}\n--- exit code {code}\n{output.strip()}")


def start_cluster(folder: Path, page: Page, options) -> Server:
    if "<!-- run with auth -->" not in page.path.read_text():
        return Server(folder, options)
    server = Server(folder, [*options, *AUTH])
    run_block(server, page, "sh", "trine login --password-file ../password")
    return server


def run_page(page: Page, paths: list[Path]) -> Page:
    runnable = []
    for line, language, mark, content in page.blocks():
        if mark in ("run", "start"):
            runnable.append((line, language, mark, content))
        elif reason := NO_RUN.fullmatch(mark):
            page.skipped.append(f"{page.path.relative_to(ROOT)}:{line}: {reason[1]}")
        elif program := ELSEWHERE.search(content):
            page.skipped.append(f"{page.path.relative_to(ROOT)}:{line}: needs {program[1]}")
        else:
            page.failures.append(
                f"{page.path.relative_to(ROOT)}:{line}: write `run` or `no-run=\"REASON\"` after `{language}`"
            )
    if not runnable or page.repeats_one_of(paths):
        return page
    folder = Path(tempfile.mkdtemp(prefix="manual-"))
    server = None
    try:
        for line, language, mark, content in runnable:
            if mark == "start":
                if server:
                    server.kill()
                server = start_cluster(folder / str(line), page, DEV_OPTIONS.match(content)[1].split())
                continue
            server = server or start_cluster(folder, page, QUICK_START)
            try:
                run_block(server, page, language, content)
            except Mismatch as mismatch:
                page.failures.append(f"{page.path.relative_to(ROOT)}:{line}:\n{mismatch}")
    finally:
        if server:
            server.kill()
        shutil.rmtree(folder, ignore_errors=True)
    return page


def main() -> int:
    paths = [Path(path).resolve() for path in sys.argv[1:]] or [
        *ROOT.glob("README*.md"),
        *(path for path in ROOT.glob("docs/**/*.md") if ROOT / "docs/site" not in path.parents),
    ]
    # Pages mostly wait, but with more clusters at once, nodes of a debug build miss their heartbeats on two cores.
    with concurrent.futures.ThreadPoolExecutor(4) as executor:
        pages = list(executor.map(lambda path: run_page(Page(path), paths), sorted(paths)))
    for page in pages:
        for skipped in page.skipped:
            print("not run:", skipped)
    failures = [failure for page in pages for failure in page.failures]
    for failure in failures:
        print(f"\nFAILED {failure}")
    commands = sum(page.commands for page in pages)
    print(f"\n{commands} commands run, {sum(len(page.skipped) for page in pages)} blocks not run, {len(failures)} failed")
    return 1 if failures or not commands else 0


if __name__ == "__main__":
    sys.exit(main())
