"""Counters with the default settings of redis-py: `counter.py URL`. README.md has the contract."""

import os
import sys
import threading
import time
import urllib.parse

import redis

INTERVAL_S = 0.005


def count(key):
    url = urllib.parse.urlsplit(sys.argv[1])
    client = redis.Redis(url.hostname, url.port, username=url.username, password=url.password)
    while True:
        try:
            outcome = client.incr(key)
        except redis.RedisError as error:
            outcome = f"{type(error).__name__}: {error}"
        os.write(sys.stdout.fileno(), f"{key} {outcome}\n".encode())
        time.sleep(INTERVAL_S)


for line in sys.stdin:
    threading.Thread(target=count, args=[line.strip()]).start()
