"""The writer of ../auto.py with redis-py. Its contract is in ../../README.md."""

import os
import sys
import threading

from redis.cluster import ClusterNode, RedisCluster

client = RedisCluster(
    startup_nodes=[ClusterNode(host, int(os.environ["REDIS_PORT"])) for host in os.environ["REDIS_HOSTS"].split(",")],
    username="nacos",
    password=os.environ["REDIS_PASSWORD"],
    ssl=True,
    ssl_ca_certs=os.environ["REDIS_CA"],
)


def write(key, number):
    try:
        client.rpush(key, number)
        outcome = "ok"
    except Exception as error:
        outcome = f"{type(error).__name__}: {error}"
    os.write(sys.stdout.fileno(), f"{number} {outcome}\n".encode())


for line in sys.stdin:
    threading.Thread(target=write, args=line.split()).start()
