"""Clients that use a cluster all the time, and record everything that an application would notice."""

import asyncio
import itertools
import logging
import random
import tempfile
import time
from collections import defaultdict
from enum import Enum
from functools import partial

import aiohttp
from redis import RedisError
from redis.asyncio import Redis
from redis.asyncio.cluster import ClusterNode, RedisCluster
from v2.nacos import (
    ClientConfigBuilder,
    ConfigParam,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
    SubscribeServiceParam,
)

USER = "nacos"
GROUP = "DEFAULT_GROUP"
SERVICE = "orders"
# Each instance has a connection of its own, so they are spread over the nodes.
INSTANCES = 6
PORTS = (8848, 9848, 6379)
INTERVAL_S = 0.2
WRITE_INTERVAL_S = 0.05
TIMEOUT_S = 3
# Longer than an election or one retry of a client, and shorter than a wait for the DNS cache.
PAUSE_S_MAX = 10
RECOVERY_S_MAX = 180
# Writes go on during a check. If it read them one by one, a slow check would make the next one slower still.
READ_BATCH = 200


class Problem(Enum):
    REFUSED = "failed connection or request"
    INCOMPLETE = "incomplete instance list"
    PAUSE = "pause of writes"
    LOST = "lost write"


async def is_stuck(config_client):
    """After an outage, the SDK reconnects twice, and the second attempt can cancel the task that recovers from failures."""
    rpc = await config_client.grpc_client_proxy.fetch_rpc_client(0)
    return rpc.reconnection_task.done() and not rpc.is_running()


async def read_in_batches(mget, keys):
    values = []
    for start in range(0, len(keys), READ_BATCH):
        values += await mget(keys[start : start + READ_BATCH])
    return values


class Provider:
    """An application with one instance."""

    def __init__(self, client, port):
        self.client = client
        self.port = port
        self.has_abandoned_connection = False
        rpc = client.grpc_client_proxy.rpc_client
        connect, running = rpc.connect_to_server, 0

        async def observed(server):
            nonlocal running
            running += 1
            self.has_abandoned_connection |= running > 1
            try:
                return await connect(server)
            finally:
                running -= 1

        rpc.connect_to_server = observed

    async def is_registered(self):
        return not await self.client.grpc_client_proxy.redo_service.find_instance_redo_data()

    async def may_be_missing(self):
        """The exception for slow SDKs in the guarantees: after two searches at once, the SDK can close a working connection."""
        return self.has_abandoned_connection and not await self.is_registered()


class Writer:
    """Writes a new key each time, whose value is its name, and remembers the acknowledged ones. `read` returns the values of many keys."""

    def __init__(self, name, write, read, report):
        self.name = name
        self.write = write
        self.read = read
        self.report = report
        self.acknowledged = []
        self.longest_pause_s = 0.0
        self.last_error = None

    async def run(self):
        last_success = time.monotonic()
        for number in itertools.count():
            await asyncio.sleep(WRITE_INTERVAL_S)
            key = f"{self.name}-{number}"
            try:
                if not await self.write(key):
                    continue
            # The outcome is unknown, so nothing is expected of this key. The SDK cancels its calls when it reconnects.
            except (Exception, asyncio.CancelledError) as error:
                if asyncio.current_task().cancelling():
                    raise
                self.last_error = error
                continue
            self.acknowledged.append(key)
            pause_s = time.monotonic() - last_success
            last_success += pause_s
            self.longest_pause_s = max(self.longest_pause_s, pause_s)
            if pause_s > PAUSE_S_MAX:
                self.report(Problem.PAUSE, f"{self.name}: {pause_s:.1f} s; last error: {self.last_error!r}")

    async def verify(self):
        """Waits until writes succeed, and reads all acknowledged ones."""
        goal = len(self.acknowledged) + 10
        deadline = time.monotonic() + RECOVERY_S_MAX
        while len(self.acknowledged) < goal:
            assert time.monotonic() < deadline, f"{self.name}: writes have not resumed; last error: {self.last_error!r}"
            await asyncio.sleep(INTERVAL_S)
        keys = self.acknowledged[:goal]
        for key, value in zip(keys, await self.read(keys), strict=True):
            if value != key:
                self.report(Problem.LOST, key)
        print(f"  {self.name}: {goal} writes read back, longest pause {self.longest_pause_s:.1f} s")
        self.longest_pause_s = 0.0


class Load:
    """`hosts` serve the default ports. The caller keeps that list up to date, as a load balancer would."""

    def __init__(self, hosts, password):
        self.hosts = hosts
        self.password = password
        self.problems = defaultdict(list)
        self.complete_lists = 0
        self.pushes = 0

    async def start(self):
        # A new connection for each request reaches every node behind a load balancer.
        self.http = aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(force_close=True),
            timeout=aiohttp.ClientTimeout(TIMEOUT_S),
            raise_for_status=True,
        )
        async with self.http.post(self.url("/v1/login"), json={"username": USER, "password": self.password}) as response:
            self.http.headers["Authorization"] = "Bearer " + (await response.json())["token"]
        self.providers = [await self.register(8000 + number) for number in range(INSTANCES)]
        self.writers = [await self.config_writer(), self.cache_writer()]
        self.tasks = [asyncio.create_task(client.run()) for client in self.writers]
        self.tasks.append(asyncio.create_task(self.probe()))
        await self.verify()
        await self.providers[0].client.subscribe(SubscribeServiceParam(service_name=SERVICE, subscribe_callback=self.pushed))

    async def aclose(self):
        for task in self.tasks:
            task.cancel()
        await self.http.close()

    async def verify(self):
        """Waits until all clients are served, and returns the problems since the last call."""
        self.complete_lists = 0
        while self.complete_lists < 20:
            await asyncio.sleep(INTERVAL_S)
        for writer in self.writers:
            await writer.verify()
        problems = dict(self.problems)
        self.problems.clear()
        return problems

    async def await_registered(self):
        """Waits until no instance is only held. The SDK registers again every 30 s, but skips its turn if its node fails just then."""
        for provider in self.providers:
            while not await provider.is_registered():
                await asyncio.sleep(INTERVAL_S)

    def report(self, problem, detail):
        self.problems[problem].append(f"{time.strftime('%T')} {detail}")

    def url(self, path):
        return f"http://{random.choice(self.hosts)}:8848{path}"

    def sdk_settings(self):
        folder = tempfile.mkdtemp()
        servers = ",".join(f"{host}:8848" for host in self.hosts)
        builder = ClientConfigBuilder().server_address(servers).username(USER).password(self.password)
        settings = builder.log_dir(folder).log_level(logging.WARNING).cache_dir(folder).build()
        settings.update_cache_when_empty = True
        return settings

    async def register(self, port):
        client = await NacosNamingService.create_naming_service(self.sdk_settings())
        await client.register_instance(RegisterInstanceParam(service_name=SERVICE, ip="127.0.0.1", port=port))
        return Provider(client, port)

    async def config_writer(self):
        client = await NacosConfigService.create_config_service(self.sdk_settings())

        async def write(key):
            nonlocal client
            if await is_stuck(client):
                print("  the SDK has cancelled its own reconnection task: creating a new client")
                client = await NacosConfigService.create_config_service(self.sdk_settings())
            return await client.publish_config(ConfigParam(data_id=key, group=GROUP, content=key))

        # The SDK could answer from its own cache. A list can lag, so only a linearizable read proves a loss.
        async def read(keys):
            listed = await self.list_configs()
            return [listed[key] if key in listed else await self.read_config(key) for key in keys]

        return Writer("config", write, read, self.report)

    async def list_configs(self):
        contents = {}
        for number in itertools.count(1):
            path = f"/nacos/v1/cs/configs?search=accurate&group={GROUP}&dataId=&pageNo={number}&pageSize={READ_BATCH}"
            async with self.http.get(self.url(path)) as response:
                page = (await response.json())["pageItems"]
            contents.update((config["dataId"], config["content"]) for config in page)
            if len(page) < READ_BATCH:
                return contents

    async def read_config(self, key):
        path = f"/nacos/v1/cs/configs?group={GROUP}&dataId={key}&consistency=linearizable"
        async with self.http.get(self.url(path), raise_for_status=False) as response:
            assert response.status in (200, 404), await response.text()
            return await response.text()

    def cache_writer(self):
        client = RedisCluster(
            startup_nodes=[ClusterNode(host, 6379) for host in self.hosts],
            username=USER,
            password=self.password,
            decode_responses=True,
            socket_timeout=TIMEOUT_S,
            socket_connect_timeout=1,
            # In Kubernetes, only the address of the Service outlives the pods.
            dynamic_startup_nodes=False,
        )
        return Writer("cache", lambda key: client.set(key, key), partial(read_in_batches, client.mget_nonatomic), self.report)

    async def pushed(self, instances):
        self.pushes += 1
        await self.check_list("pushed", {instance.port for instance in instances if instance.healthy})

    async def check_list(self, source, ports):
        missing = [provider for provider in self.providers if provider.port not in ports]
        self.complete_lists = 0 if missing else self.complete_lists + 1
        if not all([await provider.may_be_missing() for provider in missing]):
            self.report(Problem.INCOMPLETE, f"{source}: {sorted(ports)}")

    async def probe(self):
        while True:
            await asyncio.sleep(INTERVAL_S)
            host = random.choice(self.hosts)
            try:
                for port in PORTS:
                    _, connection = await asyncio.wait_for(asyncio.open_connection(host, port), TIMEOUT_S)
                    connection.close()
                async with self.http.get(f"http://{host}:8848/nacos/v1/ns/instance/list?serviceName={SERVICE}") as response:
                    hosts = (await response.json())["hosts"]
                await self.check_list("queried", {host["port"] for host in hosts if host["healthy"]})
            except (OSError, aiohttp.ClientError) as error:
                if host in self.hosts:
                    self.complete_lists = 0
                    self.report(Problem.REFUSED, f"{type(error).__name__}: {error}")


class StandaloneLoad(Load):
    """Its Redis client knows one address and follows no redirect. With the library's default retries, no call may fail."""

    def cache_writer(self):
        [host] = self.hosts
        client = Redis(host=host, username=USER, password=self.password, decode_responses=True, socket_timeout=TIMEOUT_S)

        async def write(key):
            try:
                return await client.set(key, key)
            except RedisError as error:
                self.report(Problem.REFUSED, f"SET: {error!r}")
                raise

        return Writer("cache", write, partial(read_in_batches, client.mget), self.report)
