"""Counts a visit in the cache once a second."""

import os
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

servers = os.getenv("REDIS_SERVERS", "127.0.0.1:6379,127.0.0.1:6389,127.0.0.1:6399")
addresses = [server.rsplit(":", 1) for server in servers.split(",")]
ca = os.getenv("CA_FILE")
cache = RedisCluster(
    startup_nodes=[ClusterNode(host, int(port)) for host, port in addresses],
    username=os.getenv("APP_USER"),
    password=os.getenv("APP_PASSWORD"),
    ssl=bool(ca),
    ssl_ca_certs=ca,
    socket_timeout=2,
    socket_connect_timeout=2,
)

while True:
    try:
        print("visits:", cache.incr("visits"))
    except (RedisError, RedisClusterException) as error:
        print("this visit may not have been counted:", error)
    time.sleep(1)
