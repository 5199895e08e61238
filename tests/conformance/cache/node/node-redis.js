"use strict";
const assert = require("node:assert");
const { createHash } = require("node:crypto");
const { createClient, createCluster, WatchError } = require("redis");
const { LARGE, NUMBERS, restartServer, sleep, until } = require("./common.js");

const CONNECTIONS = { resp2: { RESP: 2 }, resp3: { RESP: 3 }, tls: { RESP: 3 }, cluster: { RESP: 3 } };

function open(connection, { port, login, authority }) {
  const url = `redis://127.0.0.1:${port}`;
  const options = { ...login, ...CONNECTIONS[connection] };
  if (connection === "tls") options.socket = { host: "127.0.0.1", port, tls: true, ca: authority };
  else options.url = url;
  return connection === "cluster" ? createCluster({ rootNodes: [{ url }], defaults: options }) : createClient(options);
}

// The library reconnects by itself. Without a listener, an error would end the process.
const connect = (connection, server) => open(connection, server).on("error", () => {}).connect();

async function login(connection, server) {
  const client = open(connection, server);
  const refused = new Promise((_, reject) => client.on("error", reject).connect().catch(reject));
  await refused.finally(() => client.destroy());
}

// A client of a cluster has connections of its own for channels.
const subscriberOf = (client) => (client.masters ? client : client.duplicate().on("error", () => {}).connect());
// The only node, for what a client of a cluster cannot do.
const nodeOf = (client) => (client.masters ? client.nodeClient(client.masters[0]) : client);

const steps = {
  async values(client) {
    assert.equal(await client.set("greeting", "hello", { EX: 100 }), "OK");
    assert.equal(await client.set("greeting", "no", { NX: true }), null);
    assert.equal(await client.get("greeting"), "hello");
    assert.equal(await client.incrBy("counter", 5), 5);
    await client.set("large", LARGE);
    assert.equal(await client.get("large"), LARGE);
  },
  async collections(client) {
    await client.hSet("session", { user: "bob", visits: 1 });
    assert.deepEqual({ ...(await client.hGetAll("session")) }, { user: "bob", visits: "1" });
    await client.rPush("jobs", ["a", "b", "c"]);
    assert.deepEqual(await client.lRange("jobs", 0, -1), ["a", "b", "c"]);
    await client.zAdd("scores", [{ score: 3, value: "ann" }, { score: 1.5, value: "bob" }]);
    const sorted = [{ value: "bob", score: 1.5 }, { value: "ann", score: 3 }];
    assert.deepEqual(await client.zRangeWithScores("scores", 0, -1), sorted);
  },
  async expiry(client) {
    await client.set("brief", "1", { PX: 50 });
    await until(async () => (await client.get("brief")) === null);
  },
  // Commands of one turn of the event loop become a pipeline.
  async pipeline(client) {
    const replies = NUMBERS.map((number) => [client.set(`key:${number}`, number), client.get(`key:${number}`)]);
    const values = (await Promise.all(replies.flat())).filter((_, at) => at % 2);
    assert.deepEqual(values, NUMBERS);
  },
  async scan(client) {
    const found = new Set();
    const node = await nodeOf(client);
    for await (const keys of node.scanIterator({ MATCH: "key:*", COUNT: 100 })) keys.forEach((key) => found.add(key));
    assert.equal(found.size, NUMBERS.length);
  },
  async transaction(client) {
    assert.deepEqual(await client.multi().set("{t}a", 1).incr("{t}a").exec(), ["OK", 2]);
    // A watch needs a connection of its own.
    const node = await nodeOf(client);
    const watching = await node.duplicate().connect();
    await watching.watch("{t}a");
    await client.set("{t}a", "changed");
    await assert.rejects(watching.multi().set("{t}a", "lost").exec(), WatchError);
    watching.destroy();
  },
  async subscribe(client) {
    const subscriber = await subscriberOf(client);
    const received = [];
    await subscriber.pSubscribe("news.*", (message, channel) => received.push(`${channel} ${message}`));
    await client.publish("news.today", "hello");
    await until(() => received.length > 0);
    assert.deepEqual(received, ["news.today hello"]);
    await subscriber.pUnsubscribe("news.*");
  },
  async wait(client) {
    const node = await nodeOf(client);
    const waiting = await node.duplicate().connect();
    const popped = waiting.blPop("queue", 10);
    await sleep(100);
    await client.lPush("queue", "job");
    assert.deepEqual({ ...(await popped) }, { key: "queue", element: "job" });
    assert.equal(await waiting.blPop("queue", 1), null);
    waiting.destroy();
  },
  async script(client) {
    const script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
    assert.equal(await client.eval(script, { keys: ["sum"], arguments: ["5"] }), 5);
    const digest = createHash("sha1").update(script).digest("hex");
    assert.equal(await client.evalSha(digest, { keys: ["sum"], arguments: ["2"] }), 7);
  },
  async restart(client) {
    const subscriber = await subscriberOf(client);
    const received = [];
    await subscriber.subscribe("after", (message) => received.push(message));
    restartServer();
    await until(async () => {
      await client.publish("after", "back").catch(() => {});
      return received.includes("back");
    });
  },
};

const version = require("redis/package.json").version;
module.exports = { name: "node-redis", version, connections: Object.keys(CONNECTIONS), connect, login, steps };
