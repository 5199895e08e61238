// ioredis, configured for Sentinel, follows a failover with its commands and its subscription.
"use strict";
const Redis = require("ioredis");
const { address, assert, login, request, run, until } = require("./common.js");

run("ioredis", async () => {
  const sentinels = process.env.REDIS_SENTINEL_PORTS.split(",").map((port) => ({ ...address, port: Number(port) }));
  const sentinelLogin = { sentinelUsername: login.username, sentinelPassword: login.password };
  const client = new Redis({ sentinels, name: "default", failoverDetector: true, ...login, ...sentinelLogin });
  const subscriber = client.duplicate();
  const messages = [];
  await subscriber.on("message", (_, message) => messages.push(message)).subscribe("news");
  await client.set("before", 1);
  await request("failover");
  await until(() => client.set("after", 2).catch(console.error));
  assert.deepEqual(await client.mget("before", "after"), ["1", "2"]);
  await until(async () => (await client.publish("news", "back")) && messages.includes("back"));
});
