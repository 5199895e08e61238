"""Taskiq with the broker that uses a stream and a consumer group."""

import asyncio

import redis
import taskiq_redis
from common import IS_CLUSTER, PATIENCE_S, URL, expect, passed, start_worker, until

if IS_CLUSTER:
    broker = taskiq_redis.RedisStreamClusterBroker(URL).with_result_backend(taskiq_redis.RedisAsyncClusterResultBackend(URL))
else:
    broker = taskiq_redis.RedisStreamBroker(URL).with_result_backend(taskiq_redis.RedisAsyncResultBackend(URL))


@broker.task
async def share(parts):
    return 60 // parts


async def send():
    await broker.startup()
    start_worker("taskiq worker taskiq_app:broker --workers 1")
    tasks = [await share.kiq(parts) for parts in range(5)]
    failed, *results = [await task.wait_result(timeout=PATIENCE_S) for task in tasks]
    expect(type(failed.error), ZeroDivisionError)
    expect([result.return_value for result in results], [60, 30, 20, 15])
    await broker.shutdown()


def main():
    asyncio.run(send())
    client = (redis.RedisCluster if IS_CLUSTER else redis.Redis).from_url(URL)
    until(lambda: client.xpending(broker.queue_name, broker.consumer_group_name)["pending"] == 0)
    passed("taskiq-redis")
