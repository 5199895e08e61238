"""A2A agent cards with AgentScope and nacos-sdk-python, against a running server.

The contract (environment, steps, output) is in ../README.md.
"""

import asyncio
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import apps
from a2a.types import AgentCapabilities, AgentCard
from apps import App, Unmet, until, want
from v2.nacos import ClientConfigBuilder, NacosException
from v2.nacos.ai.model.ai_param import (
    DeregisterAgentEndpointParam,
    GetAgentCardParam,
    RegisterAgentEndpointParam,
    ReleaseAgentCardParam,
    SubscribeAgentCardParam,
)
from v2.nacos.ai.nacos_ai_service import NacosAIService

# Several agents, so that the replicas meet in some of the releases.
JAVA_AGENTS = [f"Weather {number} {apps.RUN}" for number in range(10)]
PYTHON_AGENT = f"python-{apps.RUN}"
HOSTS = ["127.0.9.1", "127.0.9.2"]
NODES = [apps.ADDRESS, apps.CHECK_ADDRESS]
START_FILE = apps.SCRATCH / f"start-{apps.RUN}"

started: list[App] = []
clients: list[NacosAIService] = []
# The SDK needs a running loop between the steps, too.
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


def submit(call):
    return asyncio.run_coroutine_threadsafe(call, loop)


def result(call):
    return submit(call).result(apps.SETTLE_S)


def client(address: str, user: str = apps.USER) -> NacosAIService:
    folder = tempfile.mkdtemp(prefix="python-", dir=apps.SCRATCH)
    builder = ClientConfigBuilder().server_address(address).log_dir(folder).cache_dir(folder)
    if user:
        builder = builder.username(user).password(apps.PASSWORD)
    return result(NacosAIService.create_ai_service(builder.build()))


def release(service: NacosAIService, name: str, version: str, *, as_latest: bool = False, url: str = "http://stored"):
    card = AgentCard(
        name=name,
        version=version,
        description="天气",
        url=url,
        capabilities=AgentCapabilities(),
        skills=[],
        default_input_modes=["text"],
        default_output_modes=["text"],
    )
    return service.release_agent_card(ReleaseAgentCardParam(agent_card=card, set_as_latest=as_latest))


def read(service: NacosAIService, name: str, version: str = ""):
    # `get_agent_card` of the service swaps its version and its registration type.
    return service.grpc_client_proxy.get_agent_card(name, version, "")


def error_code(call) -> int:
    try:
        result(call)
    except NacosException as error:
        return error.error_code
    return 0


def start_agentscope(name: str, address: str, agents: list[str], **variables: str) -> App:
    login = {"NACOS_SERVERS": address, "APP_USER": apps.USER, "APP_PASSWORD": apps.PASSWORD}
    started.append(App(name, "dev.trine.conformance.Agent", AGENTS=",".join(agents), **login, **variables))
    return started[-1]


def await_resolved(agent: str, urls: list[str]) -> str:
    """Waits until AgentScope's caller has these interfaces, and returns the URL of its card."""

    def check():
        caller = next(app for app in started if app.name == "caller")
        cards = [line.split("|") for line in caller.lines() if line.startswith(f"card|{agent}|")]
        want(cards[-1][3:] if cards else caller.lines()[-3:], [" ".join(urls)])
        return cards[-1][2]

    return until(check, apps.START_S)


def urls_of(hosts: list[str]) -> list[str]:
    return [f"http://{host}:8080/{path}" for host in hosts for path in ("rest", "rpc")]


def login() -> None:
    if not apps.USER:
        raise apps.NotOffered("authentication is off")
    anonymous = client(apps.ADDRESS, user="")
    want([error_code(release(anonymous, PYTHON_AGENT, "0")), error_code(read(anonymous, PYTHON_AGENT))], [403, 403])
    result(anonymous.shutdown())


def python_replicas() -> None:
    clients.extend(client(node) for node in NODES)
    want(error_code(read(clients[0], PYTHON_AGENT)), 404)
    for versions in [("1", "1"), ("2", "3"), ("4", "4")]:
        for call in [submit(release(each, PYTHON_AGENT, version)) for each, version in zip(clients, versions)]:
            call.result(apps.SETTLE_S)
    for each in clients:
        cards = [result(read(each, PYTHON_AGENT, version)) for version in "1234"]
        want([(card.version, card.latest_version) for card in cards], [(version, version == "1") for version in "1234"])
        want(result(each.get_agent_card(GetAgentCardParam(agent_name=PYTHON_AGENT))).description, "天气")


def bad_card() -> None:
    want(error_code(release(clients[0], PYTHON_AGENT, "5/6", as_latest=True)), 400)
    want(error_code(release(clients[0], PYTHON_AGENT, "5", as_latest=True, url="")), 400)
    want(error_code(read(clients[1], PYTHON_AGENT, "5")), 404)
    want(result(read(clients[1], PYTHON_AGENT)).version, "1")


def agentscope_replicas() -> None:
    replicas = [
        start_agentscope(f"replica-{host}", node, JAVA_AGENTS, AGENT_HOST=host, START_FILE=str(START_FILE))
        for host, node in zip(HOSTS, NODES)
    ]
    for replica in replicas:
        replica.await_line("awaiting the start file", apps.START_S)
    START_FILE.touch()
    for replica in replicas:
        replica.await_line("registered all")


def resolved() -> None:
    start_agentscope("caller", apps.CHECK_ADDRESS, [*JAVA_AGENTS, PYTHON_AGENT])
    for agent in JAVA_AGENTS:
        want(await_resolved(agent, urls_of(HOSTS)).rsplit("/", 1)[1], "rpc")
    want(await_resolved(PYTHON_AGENT, []), "http://stored")
    card = result(read(clients[0], JAVA_AGENTS[0]))
    want(sorted(each.url for each in card.additional_interfaces), urls_of(HOSTS))


def python_endpoint() -> None:
    heard = []

    async def listen(_name, card):
        heard.append(card.url)

    result(clients[1].subscribe_agent_card(SubscribeAgentCardParam(agent_name=PYTHON_AGENT, subscribe_callback=listen)))
    endpoint = {"agent_name": PYTHON_AGENT, "version": "1", "address": "127.0.9.3", "port": 8443}
    url = "https://127.0.9.3:8443/a2a"
    result(clients[0].register_agent_endpoint(RegisterAgentEndpointParam(**endpoint, path="a2a", support_tls=True)))
    until(lambda: want(heard[-1:], [url]))
    await_resolved(PYTHON_AGENT, [url])
    result(clients[0].deregister_agent_endpoint(DeregisterAgentEndpointParam(**endpoint)))
    until(lambda: want(result(read(clients[1], PYTHON_AGENT)).url, "http://stored"))


def replica_killed() -> None:
    started[0].kill()
    for agent in JAVA_AGENTS:
        want(await_resolved(agent, urls_of(HOSTS[1:])), f"http://{HOSTS[1]}:8080/rpc")


def leader() -> str:
    headers = {"Authorization": f"Bearer {apps.token()['accessToken']}"} if apps.USER else {}
    with urllib.request.urlopen(urllib.request.Request(f"http://{apps.ADDRESS}/v1/cluster/members", headers=headers)) as answer:
        return next(member["api"] for member in json.load(answer)["members"] if member["leader"])


def leader_killed() -> None:
    nodes = os.environ.get("TRINE_ADDRS", "").split(",")
    if len(nodes) < 3 or not os.environ.get("TRINE_STOP"):
        raise apps.NotOffered("it needs three nodes")
    victim = leader()
    survivors = [client(node) for node in nodes if node != victim]
    want(len(survivors), 2)
    done = threading.Event()
    released: list[tuple[str, str]] = []

    async def keep_releasing(service: NacosAIService, version: str) -> None:
        """Both clients release the same agents, each in its own version. They repeat what fails."""
        number = 0
        while not done.is_set():
            name = f"failover-{number}-{apps.RUN}"
            try:
                await release(service, name, version)
            except NacosException:
                await asyncio.sleep(0.1)
                continue
            released.append((name, version))
            number += 1

    def await_releases() -> None:
        before = len(released)
        until(lambda: want({version for _, version in released[before + 10 :]}, {"1", "2"}))

    writers = [submit(keep_releasing(service, version)) for service, version in zip(survivors, "12")]
    try:
        await_releases()
        subprocess.run(f"{os.environ['TRINE_STOP']} {victim}", shell=True, check=True)
        await_releases()
    finally:
        done.set()
        subprocess.run(f"{os.environ['TRINE_START']} {victim}", shell=True, check=True)
    for writer in writers:
        writer.result(apps.SETTLE_S)
    returned = client(victim)
    lost = [each for each in released if error_code(read(returned, *each))]
    if lost:
        raise Unmet(f"{len(lost)} of {len(released)} acknowledged releases are missing, such as {lost[0]}")


steps = [login, python_replicas, bad_card, agentscope_replicas, resolved, python_endpoint, replica_killed, leader_killed]
status = apps.run(steps, started)
# The SDK leaves tasks that never end.
os._exit(status)
