"""Moves a running Redis or Valkey into a cluster with `trine cache import --follow`: `move_in.py [--keys N] SERVER...`.

Writers run throughout, and a primary of the cache is killed midway. At the end, this script compares all keys itself, and checks
how long the writers had to pause. TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
"""

import argparse
import contextlib
import itertools
import json
import random
import re
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import exchange
import redis
from nodes import expect, until
from launcher import PASSWORD, Process, cluster_options, reserve_port, trine_binary, trine_command

PAUSE_SECONDS_MAX = 5
IMPORT_SECONDS_MAX = 1200
BATCH = 5000
WRITERS = 2
PIPELINE_WRITES = 15
MODES = {"single": "--cache-cluster single --cache-replicas 1", "auto": "--cache-cluster auto --cache-stores 2"}
# A key's name begins with its kind. Streams and hashes with expiring fields are rare, because they are compared one by one.
KINDS = ["text"] * 118 + ["list", "set", "zset", "hash"] * 20 + ["stream", "fields"]
READS = {"text": ["GET"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "hash": ["HGETALL"]}
# Changes the keys in KEYS, and creates them if they are missing. ARGV[1] makes the values differ.
WRITE = f"""
for n, key in ipairs(KEYS) do
  local kind, value = key:match('^%a+'), ARGV[1] + n
  if kind == 'text' then redis.call('set', key, string.rep('v', value % 100) .. value)
  elseif kind == 'list' then redis.call('rpush', key, value, 'element')
  elseif kind == 'set' then redis.call('sadd', key, value, value % 2 == 0 and 'member' or 7)
  elseif kind == 'zset' then redis.call('zadd', key, value / 3, 'm' .. value, -1, 'first')
  elseif kind == 'stream' then
    redis.call('xadd', key, 'maxlen', '~', 100, '*', 'n', value)
    redis.pcall('xgroup', 'create', key, 'workers', 0)
    redis.call('xreadgroup', 'group', 'workers', 'c' .. value % 3, 'streams', key, '>')
  else redis.call('hset', key, 'word0', value, 'f' .. value, 'text') end
  if kind == 'fields' then redis.call('hpexpireat', key, '{exchange.FAR}', 'fields', 1, 'word0') end
  if value % 4 == 0 then redis.call('pexpireat', key, string.format('%d', {exchange.FAR} + value)) end
end
"""


class Source:
    """A stock server with a password. The import uses TLS if the server was built with it."""

    def __init__(self, binary: str, scratch: str, keys: int) -> None:
        self.keys, self.port = keys, reserve_port(2)
        command = [binary, "--bind", "127.0.0.1", "--port", str(self.port), "--save", "", "--requirepass", PASSWORD]
        self.arguments = [f"redis://127.0.0.1:{self.port}"]
        # Only a server with TLS asks for the certificate.
        probe = subprocess.run([binary, "--port", "0", "--tls-port", str(self.port + 1)], capture_output=True, cwd=scratch, check=False)
        if b"tls-cert-file" in probe.stdout + probe.stderr:
            certificate = (
                "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 2 -subj /CN=redis -keyout tls.key -out tls.crt"
                " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE"
            )
            subprocess.run(certificate.split(), cwd=scratch, check=True, capture_output=True)
            command += f"--tls-port {self.port + 1} --tls-cert-file ../tls.crt --tls-key-file ../tls.key --tls-ca-cert-file ../tls.crt".split()
            tls = "--source-ca-file tls.crt --source-client-cert tls.crt --source-client-key tls.key"
            self.arguments = [f"rediss://127.0.0.1:{self.port + 1}", *tls.split()]
        self.arguments += ["--source-password-file", "source/password"]
        self.process = Process(f"{scratch}/source", command)
        self.client = self.connect()

    def connect(self) -> redis.Redis:
        return redis.Redis("127.0.0.1", self.port, password=PASSWORD, protocol=2, socket_timeout=60)

    def start(self) -> None:
        self.process.spawn()
        self.process.wait_for("PING", self.client.ping, redis.RedisError)
        exchange.fill(self.client)
        self.has_field_expiry = bool(self.client.exists("fields:small"))
        self.client.function_load("#!lua name=lib\nredis.register_function('answer', function() return 42 end)")
        for first in range(0, self.keys, BATCH):
            keys = [self.key(number) for number in range(first, min(first + BATCH, self.keys))]
            self.client.eval(WRITE, len(keys), *keys, first)

    def key(self, number: int) -> str:
        kind = KINDS[number % len(KINDS)]
        return f"{kind if kind != 'fields' or self.has_field_expiry else 'hash'}#{number}"

    def write(self, stop: threading.Event, pause: float, seed: int, counts: list[int]) -> None:
        """Changes, deletes and renames keys, adds to a large one, and creates some that expire at once."""
        client, noise = self.connect(), random.Random(seed)
        while not stop.wait(pause):
            keys = [self.key(noise.randrange(self.keys)) for _ in range(10)]
            renamed = noise.randrange(self.keys)
            pipe = client.pipeline(transaction=noise.random() < 0.5)
            pipe.eval(WRITE, len(keys), *keys, noise.randrange(10**6)).delete(self.key(noise.randrange(self.keys)))
            pipe.incr("number").rpush("list:large", "more").set(f"brief#{noise.randrange(10**6)}", 1, px=noise.randrange(1, 8000))
            # It fails if the key was deleted.
            pipe.rename(self.key(renamed), self.key(renamed + len(KINDS)))
            errors = [reply for reply in pipe.execute(raise_on_error=False)[:-1] if isinstance(reply, Exception)]
            expect(errors, [])
            counts[seed] += PIPELINE_WRITES


class Cluster:
    """Three nodes with files, and without logins."""

    def __init__(self, scratch: str, mode: str) -> None:
        self.scratch, self.nodes, self.ports = scratch, {}, {}
        apis, peers = ([f"127.0.0.1:{reserve_port()}" for _ in range(3)] for _ in range(2))
        self.environment = {"HOME": scratch, "TRINE_SERVER": ",".join(apis)}
        for number, (api, peer) in enumerate(zip(apis, peers, strict=True), 1):
            name, port = f"n{number}", reserve_port(2)
            line = f"server --data . --auth off --name {name} --listen-api {api} --listen-redis 127.0.0.1:{port} {MODES[mode]}"
            self.nodes[name] = Process(f"{scratch}/{name}", trine_command(*line.split(), "--cache-max-memory=2GiB", *cluster_options(peer, peers)))
            self.ports |= {f"{name}/1": port, f"{name}/2": port + 1}

    def start(self) -> None:
        for node in self.nodes.values():
            node.spawn()
        for node in self.nodes.values():
            node.await_ready()

    def primaries(self) -> dict[str, redis.Redis]:
        """A client for each primary, by the name of its store."""
        shards = json.loads(subprocess.check_output([trine_binary(), "cache", "shards", "-o", "json"], env=self.environment))["shards"]
        stores = [shard["primary"]["store"] for shard in shards]
        return {store: redis.Redis("127.0.0.1", self.ports[store], protocol=2) for store in stores}


def contents(client: redis.Redis, keys: list[bytes]) -> Iterator[object]:
    """The values and expiry times of the keys, read with ordinary commands."""
    reads = [READS.get(key.partition(b"#")[0].decode()) if b"#" in key else None for key in keys]
    pipe = client.pipeline(transaction=False)
    for key, read in zip(keys, reads, strict=True):
        if read:
            pipe.execute_command(read[0], key, *read[1:]).pexpiretime(key)
    replies = iter(pipe.execute())
    for key, read in zip(keys, reads, strict=True):
        if not read:
            yield exchange.content(client, key)
        elif read[0] == "ZRANGE":
            # Redis 7.0 prints scores with more digits.
            value = next(replies)
            yield value[::2], [float(score) for score in value[1::2]], next(replies)
        else:
            yield next(replies), next(replies)


def lasting_keys(client: redis.Redis) -> set[bytes]:
    return {key for key in client.scan_iter(count=BATCH) if not key.startswith(b"brief#")}


def compare(source: redis.Redis, cluster: Cluster) -> int:
    """Fails if any key differs. Returns the number of keys."""
    missing = lasting_keys(source)
    count = len(missing)
    for target in cluster.primaries().values():
        expect(target.fcall("answer", 0), 42)
        keys = lasting_keys(target)
        expect(sorted(keys - missing)[:5], [])
        missing -= keys
        remaining = iter(keys)
        while batch := list(itertools.islice(remaining, BATCH)):
            pairs = zip(batch, contents(source, batch), contents(target, batch), strict=True)
            expect([key for key, theirs, ours in pairs if theirs != ours][:5], [])
    expect(sorted(missing)[:5], [])
    return count


def move(source: Source, cluster: Cluster, writes_per_second: int, cleanup: contextlib.ExitStack) -> str:
    stop, counts = threading.Event(), [0] * WRITERS
    interval = WRITERS * PIPELINE_WRITES / writes_per_second
    writers = [threading.Thread(target=source.write, args=(stop, interval, seed, counts), daemon=True) for seed in range(WRITERS)]
    cleanup.callback(stop.set)
    for writer in writers:
        writer.start()
    log, began = Path(cluster.scratch, "import.log"), time.monotonic()
    command = [trine_binary(), "cache", "import", *source.arguments, "--follow"]
    process = subprocess.Popen(command, cwd=cluster.scratch, env=cluster.environment, stderr=cleanup.enter_context(log.open("w")))
    cleanup.callback(lambda: print(log.read_text(), end=""))
    cleanup.callback(process.kill)

    def is_running() -> bool:
        expect(process.poll(), None)
        return True

    primaries = cluster.primaries()
    until(lambda: is_running() and sum(it.dbsize() for it in primaries.values()) > source.keys // 2, IMPORT_SECONDS_MAX)
    cluster.nodes[min(primaries).split("/")[0]].kill()
    until(lambda: is_running() and re.search("comparing its keys again\n(.*\n)*.*in sync.*\n$", log.read_text()), IMPORT_SECONDS_MAX)
    expect([writer.is_alive() for writer in writers], [True] * WRITERS)
    stopped = time.monotonic()
    stop.set()
    for writer in writers:
        writer.join()
    # Keys go on expiring on the source, because it is not paused.
    process.send_signal(signal.SIGINT)
    expect(process.wait(IMPORT_SECONDS_MAX), 0)
    pause = time.monotonic() - stopped
    expect(PASSWORD in log.read_text(), False)
    # A handover during the comparison makes it begin again.
    keys = until(lambda: compare(source.client, cluster), IMPORT_SECONDS_MAX)
    result = f"{keys} keys are equal, in sync after {stopped - began:.0f} s and {sum(counts)} writes, the writers paused for {pause:.1f} s"
    if pause >= PAUSE_SECONDS_MAX:
        raise SystemExit(result)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=2_000_000)
    parser.add_argument("--writes-per-second", type=int, default=5000, help="at most; a debug build follows about 500")
    parser.add_argument("--mode", choices=MODES, help="default: both")
    parser.add_argument("servers", nargs="+")
    options = parser.parse_args()
    for binary, mode in itertools.product(options.servers, [options.mode] if options.mode else MODES):
        with contextlib.ExitStack() as cleanup:
            scratch = cleanup.enter_context(tempfile.TemporaryDirectory())
            source, cluster = Source(binary, scratch, options.keys), Cluster(scratch, mode)
            for process in [source.process, *cluster.nodes.values()]:
                cleanup.callback(process.kill)
            source.start()
            cluster.start()
            result = move(source, cluster, options.writes_per_second, cleanup)
        print(f"{binary}, {source.arguments[0].partition(':')[0]}, {mode}: {result}", flush=True)


if __name__ == "__main__":
    main()
