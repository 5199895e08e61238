#!/usr/bin/env python3
"""Checks that code in the manual equals the file that it comes from. `--write` updates the pages.

The code is stored in the page, so it is also visible on the code host. A comment above the block names its source:

    <!-- excerpt: examples/go/main.go -->                   the whole file
    <!-- excerpt: examples/go/main.go | func main -->       from the first line with this text to the end of its block
    <!-- excerpt: examples/shop/pom.xml | <parent> | <build> -->    from the first text up to the second, without that line
"""

import re
import sys
import textwrap
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXCERPT = re.compile(r"^(<!-- excerpt: ([^\n]+) -->\n```\w+\n).*?^```$", re.M | re.S)


def find(lines: list[str], pattern: str) -> int:
    for index, line in enumerate(lines):
        if re.search(pattern, line):
            return index
    raise ValueError(f"no line of the source matches {pattern}")


def excerpt(path: str, first: str = "", before: str = "") -> str:
    lines = (ROOT / path).read_text().splitlines()
    lines = lines[find(lines, re.escape(first)) :]
    if before:
        lines = lines[: find(lines, re.escape(before))]
    elif first:
        indent = re.match(r"\s*", lines[0])[0]
        lines = lines[: find(lines, f"^{indent}(}}|</)") + 1]
    return textwrap.dedent("\n".join(lines)).rstrip()


def updated(text: str) -> str:
    result, count = EXCERPT.subn(lambda match: f"{match[1]}{excerpt(*match[2].split(' | '))}\n```", text)
    if count != text.count("<!-- excerpt:"):
        raise ValueError("an excerpt comment must be directly above a code block that names its language")
    return result


def main() -> int:
    failed = 0
    for page in sorted(ROOT.glob("docs/**/*.md")):
        if ROOT / "docs/site" in page.parents:
            continue
        text = page.read_text()
        try:
            current = updated(text)
            if current == text:
                continue
            if sys.argv[1:] != ["--write"]:
                raise ValueError("its code differs from the source; run docs/site/excerpts.py --write")
            page.write_text(current)
        except (OSError, ValueError) as error:
            print(f"FAILED {page.relative_to(ROOT)}: {error}")
            failed = 1
    return failed


if __name__ == "__main__":
    sys.exit(main())
