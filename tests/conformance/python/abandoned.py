"""The end of a connection that the SDK has abandoned must not make it leave the one that it uses."""

import asyncio
import json
import logging
import tempfile
import urllib.request

from launcher import Process, trine_command
from v2.nacos import ClientConfigBuilder, NacosNamingService
from v2.nacos.transport.rpc_client import ReconnectContext

SECONDS_MAX = 120


def connections(api):
    with urllib.request.urlopen(f"http://{api}/nacos/v2/core/loader/current") as response:
        return set(json.load(response))


async def reconnect_twice(rpc):
    """As when a health check fails during the search that a broken stream has begun.

    Both searches close the old connection together. If one ended first, the other would properly close its result.
    """
    close, both = rpc._close_connection, asyncio.Barrier(2)

    async def close_together():
        await close()
        await both.wait()

    rpc._close_connection = close_together
    await asyncio.gather(*(rpc.reconnect(ReconnectContext(None, False)) for _ in range(2)))
    rpc._close_connection = close


async def check(api, scratch):
    settings = ClientConfigBuilder().server_address(api).log_dir(scratch).cache_dir(scratch).build()
    rpc = (await NacosNamingService.create_naming_service(settings)).grpc_client_proxy.rpc_client
    first = rpc.current_connection.get_connection_id()
    await reconnect_twice(rpc)
    used = rpc.current_connection.get_connection_id()
    # The node lists a connection once it has read its setup request, which the SDK does not wait for.
    while not connections(api) - {first} > {used}:
        await asyncio.sleep(0.2)

    while (found := connections(api)) != {used}:
        assert used in found, "the SDK has left its connection"
        await asyncio.sleep(0.2)
    # The SDK would begin its search at once, so its next health check is later.
    checked_at = rpc.last_active_timestamp
    while rpc.last_active_timestamp == checked_at:
        await asyncio.sleep(0.2)
    assert connections(api) == {used}, "the SDK has left its connection"


logging.disable()
with tempfile.TemporaryDirectory() as scratch:
    server = Process(scratch, trine_command("dev", "--nodes=1"))
    server.spawn()
    try:
        [node] = server.await_ready()["nodes"]
        asyncio.run(asyncio.wait_for(check(node["api"], scratch), SECONDS_MAX))
    finally:
        server.kill()
print("the abandoned connection has ended, and the SDK has kept the other one")
