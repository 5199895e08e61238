"""Prints the routes and types of the `/v1` API as Markdown, from its OpenAPI document. The site's build runs this."""

import json
from collections import defaultdict

from commands import ROOT
from markup import escape, print_paragraphs, table

DOCUMENT = ROOT / "crates/edges/api/openapi.json"


def description(item: dict) -> str:
    return escape(item.get("description", ""))


def variants(schema: dict) -> list[dict]:
    return schema.get("oneOf") or schema.get("anyOf") or []


def type_name(schema: dict | bool) -> str:
    """A short description of a schema, with links to the named types."""
    if isinstance(schema, bool):
        return "any"
    if "$ref" in schema:
        name = schema["$ref"].rsplit("/", 1)[1]
        return f"[{name}](#type-{name.lower()})"
    if "const" in schema:
        return f"`{json.dumps(schema['const'])}`"
    if "enum" in schema:
        return " or ".join(f"`{json.dumps(value)}`" for value in schema["enum"])
    if variants(schema):
        return " or ".join(map(type_name, variants(schema)))
    if isinstance(schema.get("type"), list):
        return " or ".join(type_name(schema | {"type": kind}) for kind in schema["type"])
    if schema.get("type") == "null":
        return "null"
    if "items" in schema:
        return f"array of {type_name(schema['items'])}"
    if "properties" in schema:
        return "object with " + ", ".join(f"`{name}` ({type_name(field)})" for name, field in schema["properties"].items())
    if schema.get("additionalProperties"):
        return f"map of {type_name(schema['additionalProperties'])}"
    return schema.get("type", "any")


def body(message: dict) -> str:
    """The forms of a request or response body."""
    forms = message.get("content", {}).items()
    return " or ".join(f"{type_name(form.get('schema', {}))} as `{media}`" for media, form in forms) or "no body"


def route(method: str, path: str, operation: dict) -> list[str]:
    """The paragraphs about one route. Errors are left out, because all routes share their format."""
    parameters = [
        [f"`{item['name']}`" + (" (required)" if item.get("required") else ""), item["in"], type_name(item["schema"]), description(item)]
        for item in operation.get("parameters", [])
    ]
    paragraphs = [
        f"### `{method.upper()} {path}`",
        f"{operation['summary']}. {description(operation)}".strip(),
        table(["Parameter", "In", "Type", "Description"], parameters),
    ]
    if "requestBody" in operation:
        paragraphs.append(f"**Request:** {body(operation['requestBody'])}")
    for status, response in operation["responses"].items():
        if "$ref" not in response:
            paragraphs.append(f"**Response {status}:** {body(response)}")
    return paragraphs


def routes(document: dict) -> list[str]:
    by_tag = defaultdict(list)
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            by_tag[operation["tags"][0]] += route(method, path, operation)
    return [paragraph for tag in sorted(by_tag) for paragraph in [f"## {tag.capitalize()}", *by_tag[tag]]]


def types(document: dict) -> list[str]:
    paragraphs = ["## Types"]
    for name, schema in document["components"]["schemas"].items():
        fields = [
            [f"`{key}`" + ("" if key in schema.get("required", []) else " (optional)"), type_name(field), description(field)]
            for key, field in schema.get("properties", {}).items()
        ]
        choices = [[type_name(variant), description(variant)] for variant in variants(schema)]
        # A type can have the name of a group of routes, so its anchor has a prefix.
        paragraphs += [f"### {name} {{#type-{name.lower()}}}", description(schema)]
        paragraphs += [table(["Field", "Type", "Description"], fields), table(["One of", "Description"], choices)]
        if not fields and not choices:
            paragraphs.append(f"Type: {type_name(schema)}")
    return paragraphs


if __name__ == "__main__":
    openapi = json.loads(DOCUMENT.read_text())
    print_paragraphs(routes(openapi) + types(openapi))
