#!/usr/bin/env python3
"""Compares the settings, metrics and errors in the manual with the program.

`reference.py --write` corrects them. What it cannot know is left to you: Chinese texts, and the remedies of errors.
"""

import re
import subprocess
import sys
import tempfile
import urllib.request
from dataclasses import dataclass
from pathlib import Path

from commands import ROOT, Server, trine_binary

OPTION = re.compile(r"^ +(?:-\w, )?(--[\w-]+)(?:\S*)(?: <\S+>)?\s+(.+)$", re.M)
ERROR_CODE = re.compile(
    r'(?:\(\s*(?:Exit::\w+|\d{3}),\s*|\bcode: )"([a-z]+(?:-[a-z]+)*)"'
)

# Defaults that are words.
CHINESE = {
    "disabled": "不启用",
    "1; with auto: 2": "1；auto 模式下为 2",
    "1; with single: 0; for a new linearizable cache: 2": "1；single 模式下为 0；新建的线性一致缓存为 2",
    "that of the data directory, or raft": "数据目录中保存的引擎，否则为 raft",
    "the host name": "主机名",
    "the address of --listen-peer": "节点间通信的监听地址",
    "the port of --listen-api + 1000": "`--listen-api` 的端口 + 1000",
}


@dataclass
class Row:
    """`key` and `facts` come from the program. So does `text` if it is not empty."""

    key: str
    facts: tuple[str, ...] = ()
    text: str = ""


def settings() -> list[Row]:
    """Options of `trine server`, without limits, which have a page of their own, and options of all commands."""
    # Without a terminal, the help wraps at `COLUMNS`.
    text = subprocess.run(
        [trine_binary(), "server", "-h"], input="", env={"COLUMNS": "10000"}, capture_output=True, text=True, check=True
    ).stdout
    rows = []
    for flag, description in OPTION.findall(text[: text.index("\nServer connection:")]):
        if "[env:" not in description:
            continue
        default = re.search(r"\[default: (.*?)\](?!\S)", description)
        values = re.search(r"\[possible values: (.*?)\]", description)
        meaning = description.split(" [")[0]
        if values and values[1] != "true, false":
            meaning += f": {values[1]}"
        rows.append(Row(f"`{flag}`", (default[1] if default else "–",), meaning))
    return rows


def metrics() -> list[Row]:
    return [Row(f"`{name}`", (kind,), text) for name, kind, text in metric_families()]


def metric_families() -> list[tuple[str, str, str]]:
    """Name in queries, type and description of all metrics."""
    with tempfile.TemporaryDirectory() as folder:
        server = Server(Path(folder))
        try:
            with urllib.request.urlopen(f"{server.default_server()}/metrics") as response:
                page = response.read().decode()
        finally:
            server.kill()
    texts = dict(re.findall(r"^# HELP (\S+) (.*)$", page, re.M))
    kinds = re.findall(r"^# TYPE (\S+) (\S+)$", page, re.M)
    return [(f"{name}_total" if kind == "counter" else name, kind, texts[name]) for name, kind in kinds]


def errors() -> list[Row]:
    """Codes of all errors, as written in the source."""
    codes = set()
    for crate in ["cli/cli", "cli/trine", "edges/api", "runtime/server"]:
        for path in (ROOT / "crates" / crate / "src").rglob("*.rs"):
            if "tests" not in path.parts and path.stem != "tests":
                codes.update(ERROR_CODE.findall(path.read_text().split("#[cfg(test)]\nmod tests")[0]))
    return [Row(f"`{code}`") for code in sorted(codes)]


def table_rows(table: str) -> dict[str, list[str]]:
    """Cells of each row, by the first cell."""
    lines = [re.split(r" *(?<!\\)\| *", line.strip())[1:-1] for line in table.strip().split("\n")]
    return {cells[0]: cells for cells in lines[2:]}


def check_page(path: Path, name: str, rows: list[Row], is_english: bool, write: bool) -> list[str]:
    """Differences between a table and the program."""
    page = path.read_text()
    start, end = f"<!-- {name} -->\n", f"<!-- /{name} -->"
    before, rest = page.split(start)
    table, after = rest.split(end)
    known = table_rows(table)
    lines, open_rows = table.strip().split("\n")[:2], []
    for row in rows:
        text = row.text if is_english else ""
        text = text.replace("|", "\\|") or known.get(row.key, [""])[-1]
        if not text or (not is_english and not re.search(r"[\u4e00-\u9fff]", text)):
            open_rows.append(f"{path.relative_to(ROOT)}: write the text for {row.key}")
            text = text or row.text
        facts = row.facts if is_english else [CHINESE.get(fact, fact) for fact in row.facts]
        lines.append("| " + " | ".join([row.key, *facts, text]) + " |")
    correct = "\n".join(lines) + "\n"
    if write:
        path.write_text(before + start + correct + end + after)
    elif correct != table:
        open_rows.append(f"{path.relative_to(ROOT)}: run docs/site/reference.py --write")
    return open_rows


def main() -> int:
    write = sys.argv[1:] == ["--write"]
    failures = []
    for name, rows in [("settings", settings()), ("metrics", metrics()), ("errors", errors())]:
        print(f"{len(rows)} {name}")
        for folder in ["docs", "docs/zh"]:
            failures += check_page(ROOT / folder / "reference" / f"{name}.md", name, rows, folder == "docs", write)
    print("\n".join(failures) or "all tables are correct")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
