"""Prints the help of every command as Markdown. The site's build runs this."""

import re
import subprocess
import textwrap

from commands import trine_binary
from markup import escape, print_paragraphs, table

# clap adds these to every command.
BUILT_IN = {"help", "-h, --help", "-V, --version"}


def help_of(command: list[str]) -> str:
    # Without a terminal, the help wraps at `COLUMNS`. Other variables would appear in it with their values.
    return subprocess.run(
        [trine_binary(), *command, "-h"], input="", env={"COLUMNS": "10000"}, capture_output=True, text=True, check=True
    ).stdout


def sections(text: str) -> dict[str, str]:
    """The text below each heading, such as `Options:`."""
    _, *parts = re.split(r"^([A-Z][^:\n]*):\n", text, flags=re.M)
    return dict(zip(parts[::2], parts[1::2]))


def entries(section: str) -> dict[str, str]:
    """The descriptions of a section's commands or arguments, by name."""
    lines = [line.strip().partition("  ") for line in section.splitlines() if line.strip()]
    return {name: escape(re.sub(r"\[env: (\w+)=\]", r"[env: `\1`]", text)) for name, _, text in lines if name not in BUILT_IN}


def arguments(described: dict[str, str]) -> str:
    return table(["Argument", "Meaning"], [[f"`{name}`", text] for name, text in described.items()])


def code(text: str) -> str:
    return f"```text\n{textwrap.dedent(text).strip()}\n```"


def describe(command: list[str], global_options: dict[str, str]) -> list[str]:
    """The paragraphs about a command and all commands below it."""
    text = help_of(command)
    about, usage, *_ = text.split("\n\n")
    parts = sections(text)
    verbs = entries(parts.pop("Commands", ""))
    examples = parts.pop("Examples", "")
    own = {name: meaning for part in parts.values() for name, meaning in entries(part).items() if global_options.get(name) != meaning}
    heading = "##" if len(command) == 1 else "###"
    paragraphs = [f"{heading} trine {' '.join(command)}", f"{escape(about)}.", code(usage.replace("Usage:", " " * 6))]
    if command == ["server"]:
        paragraphs.append(arguments({name: own[name] for name in ["-f, --file <FILE>", "--check"]}))
        paragraphs.append("All other options are [settings](settings.md) and [limits](limits.md).")
    else:
        paragraphs.append(arguments(own))
    if examples:
        paragraphs.append(code(examples))
    return paragraphs + [paragraph for verb in verbs for paragraph in describe([*command, verb], global_options)]


def reference() -> list[str]:
    groups = sections(help_of([]))
    global_options = entries(groups.pop("Options"))
    exit_codes = groups.pop("Exit codes")
    commands = {name: about for group in groups.values() for name, about in entries(group).items()}
    overview = table(["Command", "Purpose"], [[f"[`{name}`](#trine-{name})", about] for name, about in commands.items()])
    paragraphs = [overview, "## Global options", arguments(global_options), "## Exit codes", f"```text\n{exit_codes}```"]
    return paragraphs + [paragraph for name in commands for paragraph in describe([name], global_options)]


if __name__ == "__main__":
    print_paragraphs(reference())
