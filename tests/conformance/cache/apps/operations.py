"""Set-ups whose application is a program of Redis itself. Each function returns the version of that program."""

import contextlib
import re
import subprocess
from pathlib import Path

import redis
from nodes import expect, until
from servers import ADMIN, PASSWORD, USER, primary_port

OLD_REDIS = "6.2.6"


def version(program):
    """Major and minor only, because Debian updates the rest."""
    return re.search(r"\d+\.\d+", subprocess.check_output([program, "--version"], text=True)).group()


def stock_sentinel(servers, _is_cluster):
    first = servers.standalone()
    second = servers.standalone(primary=first)
    first.connect(db=1).set("before", 1)
    until(lambda: second.replicates(first) and second.connect(db=1).get("before"))
    sentinel = servers.sentinel(first)

    first.kill()
    until(lambda: primary_port(sentinel) == second.port)
    second.connect(db=1).set("after", 2)
    first.start()
    until(lambda: first.replicates(second) and first.connect(db=1).get("after"))

    # Without Sentinel, only its CONFIG REWRITE can keep the roles. The settings of both servers name the opposite ones.
    sentinel.kill()
    first.shut_down()
    second.shut_down()
    second.start()
    first.start()
    expect((second.role(), first.role()), ("master", "slave"))
    second.connect(db=1).set("restarted", 3)
    until(lambda: first.connect(db=1).mget("before", "after", "restarted") == [b"1", b"2", b"3"])
    return version("redis-server")


def full_memory(servers, is_cluster):
    server = (servers.sharded if is_cluster else servers.standalone)(megabytes=24)
    client = redis.RedisCluster(server.host, server.port, username=USER, password=PASSWORD) if is_cluster else server.connect()
    lock = client.lock("{shop}lock", timeout=3600)
    expect(lock.acquire(blocking=False), True)
    pages = []
    with contextlib.suppress(redis.OutOfMemoryError):
        for number in range(4000):
            client.set(f"{{shop}}page:{number}", bytes(16_000), ex=3600)
            pages.append(f"{{shop}}page:{number}")
        raise AssertionError("writes beyond the limit were accepted")
    expect((lock.owned(), client.exists(*pages)), (True, len(pages)))
    lock.release()
    expect(lock.locked(), False)
    client.delete(*pages)
    until(lambda: lock.acquire(blocking=False))
    return redis.__version__


def old_redis():
    folder = Path(__file__).resolve().parents[1] / ".servers" / f"redis-{OLD_REDIS}"
    if not (folder / "bin/redis-server").exists():
        create = ["micromamba", "create", "--quiet", "--yes", "--prefix", folder, "--channel", "conda-forge", f"redis-server={OLD_REDIS}"]
        subprocess.run(create, check=True)
    return str(folder / "bin/redis-server")


def use_locks(client, name):
    """The lock of redis-py is renewed and released with SCRIPT LOAD and EVALSHA."""
    for number in range(4):
        lock = client.lock(f"{name}:{number}", timeout=1000)
        expect(lock.acquire(blocking=False), True)
        lock.timeout = 6000
        lock.reacquire()
        if number % 2:
            lock.release()
        client.eval("return redis.call('INCR', KEYS[1])", 1, "locks")
    client.setex(f"{name}:session", 1000, "ann")
    client.pipeline().incrbyfloat("price", 1.5).getset("last", name).execute()


def old_primary(servers, _is_cluster, replicates_scripts=False):
    binary = old_redis()
    primary = servers.stock(f"lua-replicate-commands {'no' if replicates_scripts else 'yes'}", binary=binary)
    clients = {database: primary.connect(db=database) for database in (0, 3)}
    use_locks(clients[0], "snapshot")
    replica = servers.standalone(primary=primary)
    until(lambda: replica.replicates(primary))
    steps = {"known": ["PING"], "flushed": ["SCRIPT", "FLUSH"], "reconnected": ["CLIENT", "KILL", "TYPE", "replica"]}
    for name, command in steps.items():
        primary.call(*command)
        for database, client in clients.items():
            use_locks(client, name)
            copy = replica.connect(db=database)
            until(lambda: copy.get("last") == name.encode())
            expect(content(copy), content(client))
    # A second full sync would hide a command that the replica could not follow.
    expect(primary.client.info("stats")["sync_full"], 1)
    replica.call("REPLICAOF", "NO", "ONE")
    expect([replica.connect().lock(f"known:{number}").acquire(blocking=False) for number in (0, 1)], [False, True])
    return OLD_REDIS


def content(client):
    """Values, and times to live in thousands of seconds."""
    return {key: (client.get(key), round(client.ttl(key) / 1000)) for key in client.keys()}


@contextlib.contextmanager
def cli(server, *arguments):
    """Runs `redis-cli` as the administrator, and yields a function that returns its output so far."""
    path = Path(server.directory, "cli")
    login = ["-p", str(server.port), "--user", ADMIN, "--pass", PASSWORD, "--no-auth-warning"]
    with path.open("w") as output, subprocess.Popen(["stdbuf", "-oL", "redis-cli", *login, *arguments], stdout=output) as process:
        try:
            yield path.read_text
        except TimeoutError as error:
            raise AssertionError(f"redis-cli {arguments} has printed: {path.read_text()[-500:]}") from error
        finally:
            process.kill()


def monitor(servers, _is_cluster):
    server = servers.standalone()
    with cli(server, "MONITOR") as output:
        until(lambda: output().startswith("OK"))
        client = server.connect(db=2)
        client.set("greeting", 'say "hi"\n')
        client.eval("return redis.call('incr', KEYS[1])", 1, "visits")
        address = client.client_info()["addr"]
        for line in (rf'[2 {address}] "SET" "greeting" "say \"hi\"\n"', '[2 lua] "incr" "visits"'):
            until(lambda: re.search(rf"^\d+\.\d{{6}} {re.escape(line)}$", output(), re.MULTILINE))
        assert PASSWORD not in output(), "MONITOR shows a password"
    with cli(server, "--stat") as output:
        # The columns are keys, memory, clients, blocked clients, requests and connections.
        until(lambda: re.search(r"^2 +[1-9][\d.]*[BKM] +[1-9]\d* +0 +[1-9]\d* \(\+\d+\) +[1-9]", output(), re.MULTILINE))
    return version("redis-cli")
