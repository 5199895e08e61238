"""Markdown for the generated references."""

import re


def escape(text: str) -> str:
    """The text on one line. Outside of code, `<` would start an HTML tag, and `*` an emphasis."""
    entities = {"<": "&lt;", "*": "&ast;"}
    return re.sub(r"`[^`]*`|[<*]", lambda match: entities.get(match[0], match[0]), " ".join(text.split()))


def table(head: list[str], rows: list[list[str]]) -> str:
    if not rows:
        return ""
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines)


def print_paragraphs(paragraphs: list[str]) -> None:
    print("\n\n".join(paragraph for paragraph in paragraphs if paragraph))
