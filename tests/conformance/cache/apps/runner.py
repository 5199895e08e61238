"""Runs applications of Redis one after the other, each against fresh servers, and updates their lines in results.tsv."""

import argparse
import functools
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

import operations
from programs import HERE, Program, SentinelProgram
from servers import Redis, Trine

# The servers of each mode, and whether they are sharded.
MODES = {"redis": (Redis, False), "single": (Trine, False), "redis-cluster": (Redis, True), "auto": (Trine, True)}
STANDALONE, ALL = ("redis", "single"), tuple(MODES)
APPLICATIONS = {
    "celery": (STANDALONE, Program("python", "celery_app", databases={0, 1})),
    "django-redis": (STANDALONE, Program("python", "django_app", databases={1})),
    "spring-data": (ALL, Program("java", "SpringData", databases={5})),
    "spring-expiry": (STANDALONE, Program("java", "SpringExpiry", settings={"events": "Ex"})),
    "ioredis": (STANDALONE, Program("node", "database", databases={1})),
    "laravel": (ALL, Program("php", "laravel", databases={0, 1})),
    "bullmq": (ALL, Program("node", "bullmq")),
    "rq": (STANDALONE, Program("python", "rq_app")),
    "redisson": (ALL, Program("java", "ReliableTopic")),
    "socket.io": (ALL, Program("node", "socket-io")),
    "rueidis": (ALL, Program("go", "rueidis")),
    "sentinel-redis-py": (STANDALONE, SentinelProgram("python", "sentinel_app")),
    "sentinel-lettuce": (STANDALONE, SentinelProgram("java", "LettuceSentinel")),
    "sentinel-ioredis": (STANDALONE, SentinelProgram("node", "sentinel")),
    "stock-sentinel": (STANDALONE, operations.stock_sentinel),
    "full-memory": (ALL, operations.full_memory),
    "old-primary": (STANDALONE, operations.old_primary),
    "old-primary-scripts": (STANDALONE, functools.partial(operations.old_primary, replicates_scripts=True)),
    "redis-cli": (STANDALONE, operations.monitor),
    "redisboard": (STANDALONE, Program("python", "redisboard_app", is_admin=True)),
    "redis-commander": (ALL, Program("node", "commander")),
    "huey": (STANDALONE, Program("python", "huey_app")),
    "taskiq": (ALL, Program("python", "taskiq_app")),
    "flask-limiter": (ALL, Program("python", "limiter_app")),
    "faststream": (ALL, Program("python", "faststream_app")),
    "connect-redis": (ALL, Program("node", "sessions")),
}


@functools.cache
def prepare(language):
    subprocess.run([HERE / language / "run", "--prepare"], check=True)


def run(application, mode):
    """Returns the version of the application, or `None` after a failure."""
    kind, is_cluster = MODES[mode]
    with tempfile.TemporaryDirectory() as scratch:
        servers = kind(scratch)
        try:
            return application(servers, is_cluster)
        except (Exception, SystemExit):
            traceback.print_exc(limit=4, chain=False)
            for pattern, count in (("*/output", 6), ("*/log", 6), ("program.log", 40)):
                for log in Path(scratch).glob(pattern):
                    print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-count:], sep="\n", file=sys.stderr)
            return None
        finally:
            servers.stop()


def record(name, mode, version):
    path = HERE / "results.tsv"
    lines = {tuple(line.split("\t")[:2]): line for line in path.read_text().splitlines()}
    lines[name, mode] = f"{name}\t{mode}\t{version or '-'}\t{'ok' if version else 'fail'}"
    order = [(name, mode) for name, (modes, _) in APPLICATIONS.items() for mode in modes]
    path.write_text("".join(f"{lines[key]}\n" for key in order if key in lines))


def main():
    parser = argparse.ArgumentParser(prog="run", description=__doc__)
    parser.add_argument("--mode", action="append", choices=MODES, help="run only this mode; may be repeated")
    parser.add_argument("names", nargs="*", metavar="APPLICATION", help=f"default: all of {', '.join(APPLICATIONS)}")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(APPLICATIONS):
        parser.error(f"unknown: {', '.join(unknown)}; the applications are {', '.join(APPLICATIONS)}")
    outcomes = []
    for name in arguments.names or APPLICATIONS:
        modes, application = APPLICATIONS[name]
        for mode in (mode for mode in modes if mode in (arguments.mode or MODES)):
            if isinstance(application, Program):
                prepare(application.language)
            began = time.monotonic()
            version = run(application, mode)
            print(f"{name:<20} {mode:<14} {'ok' if version else 'FAILED'} ({time.monotonic() - began:.0f} s)", flush=True)
            record(name, mode, version)
            outcomes.append(bool(version))
    print(f"{outcomes.count(True)} passed, {outcomes.count(False)} failed")
    return 0 if outcomes and all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
