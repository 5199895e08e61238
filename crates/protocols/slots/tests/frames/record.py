#!/usr/bin/env python3
"""Record one message of each type between real servers.

usage: record.py REDIS_SERVER REDIS_CLI DIRECTORY

Each server announces the port of a relay instead of its own bus port. The relay keeps the longest message of each type, up to 8 KiB.
"""
import asyncio
import pathlib
import struct
import subprocess
import sys
import tempfile

NAMES = ["ping", "pong", "meet", "fail", "publish", "auth_request", "auth_ack", "update", "mfstart", "module", "publishshard"]
server, cli, directory = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
BASE, COUNT = 17000, 6
frames = {}


def keep(frame):
    name = NAMES[struct.unpack(">H", frame[12:14])[0]]
    if len(frames.get(name, b"")) < len(frame) <= 8192:
        frames[name] = frame


async def copy(reader, writer):
    try:
        while True:
            head = await reader.readexactly(8)
            frame = head + await reader.readexactly(struct.unpack(">I", head[4:])[0] - 8)
            keep(frame)
            writer.write(frame)
    except (asyncio.IncompleteReadError, ConnectionError):
        writer.close()


def relay(port):
    async def accept(reader, writer):
        try:
            up_reader, up_writer = await asyncio.open_connection("127.0.0.1", port)
        except ConnectionError:
            return writer.close()
        try:
            await asyncio.gather(copy(reader, up_writer), copy(up_reader, writer))
        except asyncio.CancelledError:
            pass
    return accept


async def run(port, *arguments):
    process = await asyncio.create_subprocess_exec(cli, "-p", str(port), *arguments, stdout=subprocess.PIPE)
    return (await process.communicate())[0].decode().strip()


async def until(port, text, *arguments):
    for _ in range(200):
        if text in await run(port, *arguments):
            return
        await asyncio.sleep(0.1)
    sys.exit(f"{port}: no {text!r} in {arguments}")


def start(index, folder):
    port = BASE + index
    return subprocess.Popen([
        server, "--port", str(port), "--cluster-enabled", "yes", "--cluster-node-timeout", "2000", "--save", "",
        "--dir", folder, "--cluster-config-file", f"nodes{index}.conf", "--cluster-port", str(port + 100),
        "--cluster-announce-bus-port", str(port + 200), "--cluster-announce-hostname", f"store{index}.example"], stdout=subprocess.DEVNULL)


async def main():
    with tempfile.TemporaryDirectory() as folder:
        ports = [BASE + index for index in range(COUNT)]
        for port in ports:
            await asyncio.start_server(relay(port + 100), "127.0.0.1", port + 200)
        servers = [start(index, folder) for index in range(COUNT)]
        try:
            await scenario(ports, servers, folder)
        finally:
            for process in servers:
                process.kill()
                process.wait()
    directory.mkdir(parents=True, exist_ok=True)
    for name, frame in frames.items():
        (directory / f"{name}.bin").write_bytes(frame)
        print(name, len(frame))


async def scenario(ports, servers, folder):
    for port in ports:
        await until(port, "PONG", "PING")
    for index, slots in enumerate([("0", "5000"), ("5001", "10000"), ("10001", "16383")]):
        await run(ports[index], "CLUSTER", "ADDSLOTSRANGE", *slots)
    for port in ports[1:]:
        await run(ports[0], "CLUSTER", "MEET", "127.0.0.1", str(port), str(port + 200))
    for port in ports:
        await until(port, "cluster_known_nodes:6", "CLUSTER", "INFO")
    for index in range(3):
        await run(ports[3 + index], "CLUSTER", "REPLICATE", await run(ports[index], "CLUSTER", "MYID"))
        await until(ports[3 + index], "master_link_status:up", "INFO", "replication")
    await until(ports[0], "cluster_state:ok", "CLUSTER", "INFO")
    await run(ports[0], "PUBLISH", "news", "hello")
    await run(ports[0], "SPUBLISH", "b", "hello")
    await run(ports[3], "CLUSTER", "FAILOVER")
    await until(ports[3], "role:master", "INFO", "replication")
    servers[1].kill()
    servers[1].wait()
    await until(ports[4], "role:master", "INFO", "replication")
    servers[1] = start(1, folder)
    await until(ports[1], "role:slave", "INFO", "replication")


asyncio.run(main())
