"use strict";
const assert = require("node:assert");
const Redis = require("ioredis");
const { LARGE, NUMBERS, restartServer, sleep, until } = require("./common.js");

const CONNECTIONS = { resp2: { protocol: 2 }, resp3: { protocol: 3 }, tls: { protocol: 3 }, cluster: { protocol: 3 } };

function connect(connection, { port, login, authority }) {
  const node = { host: "127.0.0.1", port };
  const options = { ...login, ...CONNECTIONS[connection] };
  if (connection === "tls") options.tls = { ca: authority };
  const client = connection === "cluster" ? new Redis.Cluster([node], { redisOptions: options }) : new Redis({ ...node, ...options });
  // The library reconnects by itself. Without a listener, it would also log each attempt.
  client.on("error", () => {});
  return client;
}

async function login(connection, server) {
  const client = connect(connection, server);
  const refused = new Promise((_, reject) => client.on("error", (error) => reject(error.lastNodeError ?? error)));
  await refused.finally(() => client.disconnect());
}

const steps = {
  async values(client) {
    assert.equal(await client.set("greeting", "hello", "EX", 100), "OK");
    assert.equal(await client.set("greeting", "no", "NX"), null);
    assert.equal(await client.get("greeting"), "hello");
    assert.equal(await client.incrby("counter", 5), 5);
    await client.set("large", LARGE);
    assert.equal(await client.get("large"), LARGE);
  },
  async collections(client) {
    await client.hset("session", { user: "bob", visits: 1 });
    assert.deepEqual({ ...(await client.hgetall("session")) }, { user: "bob", visits: "1" });
    await client.rpush("jobs", "a", "b", "c");
    assert.deepEqual(await client.lrange("jobs", 0, -1), ["a", "b", "c"]);
    await client.zadd("scores", 3, "ann", 1.5, "bob");
    assert.deepEqual(await client.zrange("scores", 0, -1), ["bob", "ann"]);
    assert.equal(Number(await client.zscore("scores", "bob")), 1.5);
  },
  async expiry(client) {
    await client.set("brief", "1", "PX", 50);
    await until(async () => (await client.get("brief")) === null);
  },
  // Pipelines of a cluster need keys of one slot.
  async pipeline(client) {
    const pipeline = client.pipeline();
    for (const number of NUMBERS) pipeline.set(`{key}:${number}`, number).get(`{key}:${number}`);
    const replies = await pipeline.exec();
    assert.deepEqual(replies.filter((_, at) => at % 2).map(([, value]) => value), NUMBERS);
  },
  async scan(client) {
    const found = new Set();
    const node = client.isCluster ? client.nodes("master")[0] : client;
    for await (const keys of node.scanStream({ match: "{key}:*", count: 100 })) keys.forEach((key) => found.add(key));
    assert.equal(found.size, NUMBERS.length);
  },
  async transaction(client) {
    const replies = await client.multi().set("{t}a", 1).incr("{t}a").exec();
    assert.deepEqual(replies, [[null, "OK"], [null, 2]]);
    const other = client.duplicate();
    await client.watch("{t}a");
    await other.set("{t}a", "changed");
    assert.equal(await client.multi().set("{t}a", "lost").exec(), null);
    other.disconnect();
  },
  async subscribe(client) {
    const subscriber = client.duplicate();
    const received = [];
    subscriber.on("pmessage", (_, channel, message) => received.push(`${channel} ${message}`));
    await subscriber.psubscribe("news.*");
    await client.publish("news.today", "hello");
    await until(() => received.length > 0);
    assert.deepEqual(received, ["news.today hello"]);
    subscriber.disconnect();
  },
  async wait(client) {
    const waiting = client.duplicate();
    const popped = waiting.blpop("queue", 10);
    await sleep(100);
    await client.lpush("queue", "job");
    assert.deepEqual(await popped, ["queue", "job"]);
    assert.equal(await waiting.blpop("queue", 1), null);
    waiting.disconnect();
  },
  async script(client) {
    client.defineCommand("add", { numberOfKeys: 1, lua: "return redis.call('INCRBY', KEYS[1], ARGV[1])" });
    assert.equal(await client.add("sum", 5), 5);
    assert.equal(await client.add("sum", 2), 7);
  },
  async restart(client) {
    const subscriber = client.duplicate();
    subscriber.on("error", () => {});
    const received = [];
    subscriber.on("message", (_, message) => received.push(message));
    await subscriber.subscribe("after");
    restartServer();
    await until(async () => {
      await client.publish("after", "back").catch(() => {});
      return received.includes("back");
    });
    subscriber.disconnect();
    client.disconnect();
  },
};

const version = require("ioredis/package.json").version;
module.exports = { name: "ioredis", version, connections: Object.keys(CONNECTIONS), connect, login, steps };
