"""FastStream passes messages from a stream through a list to a channel, and answers a request."""

import asyncio

from common import IS_CLUSTER, PATIENCE_S, URL, expect, passed
from faststream.redis import RedisBroker, RedisClusterBroker, StreamSub

broker = (RedisClusterBroker if IS_CLUSTER else RedisBroker)(URL)
received = asyncio.Queue()


@broker.subscriber(stream=StreamSub("orders", group="billing", consumer="one"))
@broker.publisher(list="bills")
async def bill(amount: int):
    return amount * 2


@broker.subscriber(list="bills")
@broker.publisher("paid")
async def pay(amount: int):
    return amount + 1


@broker.subscriber("paid")
async def collect(amount: int):
    await received.put(amount)


async def send():
    await broker.start()
    for amount in range(5):
        await broker.publish(amount, stream="orders", maxlen=100)
    expect([await asyncio.wait_for(received.get(), PATIENCE_S) for _ in range(5)], [1, 3, 5, 7, 9])
    reply = await broker.request(21, stream="orders", timeout=PATIENCE_S)
    expect(await reply.decode(), 42)
    await broker.stop()


def main():
    asyncio.run(send())
    passed("faststream")
