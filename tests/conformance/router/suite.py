"""The Nacos client of `nacos-mcp-router` against a running server.

The contract (environment, steps, output) is in ../README.md.
"""

import asyncio
import json
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import apps
from apps import until, want

# The router opens its log in the home directory when it is imported.
os.environ["HOME"] = str(apps.SCRATCH)
from mcp import Tool
from nacos_mcp_router.nacos_http_client import NacosHttpClient

MCP = "/nacos/v3/admin/ai/mcp"
LOCAL = f"local-{apps.RUN}"
REMOTE = f"remote-{apps.RUN}"
COMMAND = {"command": "uvx", "args": ["weather"]}
ENDPOINT = {"type": "DIRECT", "data": {"address": "127.0.9.1", "port": "8080"}}


def client(password: str = apps.PASSWORD) -> NacosHttpClient:
    settings = {"nacosAddr": apps.ADDRESS, "userName": apps.USER, "password": password}
    return NacosHttpClient({**settings, "namespaceId": "", "ak": "", "sk": ""})


def create(name: str, protocol: str, **fields) -> None:
    """Creates a server as an operator does."""
    server = {"name": name, "protocol": protocol, "versionDetail": {"version": "1.0.0"}, **fields}
    form = {"serverSpecification": json.dumps(server), **apps.token()}
    if protocol != "stdio":
        form["endpointSpecification"] = json.dumps(ENDPOINT)
    apps.http(f"http://{apps.CHECK_ADDRESS}{MCP}", form)


def read(name: str):
    return asyncio.run(client().get_mcp_server("", name))


def launch_settings(name: str) -> dict:
    return read(name).agentConfig.get("mcpServers", {}).get(name, {})


def listed() -> list:
    return [server for server in asyncio.run(client().get_mcp_servers()) if server.name.endswith(apps.RUN)]


def want_url() -> None:
    until(lambda: want(launch_settings(REMOTE).get("url"), "http://127.0.9.1:8080/sse"))


def login() -> None:
    if not apps.USER:
        raise apps.NotOffered("authentication is off")
    for password, is_valid in [(apps.PASSWORD, True), ("wrong", False)]:
        succeeded, _ = asyncio.run(client(password).request_nacos(f"{MCP}/list"))
        want(succeeded, is_valid)


def local_server() -> None:
    create(LOCAL, "stdio", description="local", localServerConfig={"mcpServers": {LOCAL: COMMAND}})
    want(launch_settings(LOCAL), COMMAND)


def remote_server() -> None:
    create(REMOTE, "mcp-sse", description="remote", remoteServerConfig={"exportPath": "/sse"})
    want_url()


def list_servers() -> None:
    create(f"undescribed-{apps.RUN}", "stdio")
    create(f"sse-{apps.RUN}", "sse", description="other", remoteServerConfig={"exportPath": "/sse"})
    want([server.name for server in listed()], [LOCAL, REMOTE])


def update_tools() -> None:
    tools = [Tool(name="forecast", description="天气", inputSchema={"type": "object"})]
    for server in listed():
        want(asyncio.run(client().update_mcp_tools(server.name, tools, server.version, server.id)), True)
    for name in (LOCAL, REMOTE):
        want([tool.description for tool in read(name).mcp_config_detail.tool_spec.tools], ["天气"])
    want(launch_settings(LOCAL), COMMAND)
    want_url()


sys.exit(apps.run([login, local_server, remote_server, list_servers, update_tools], []))
