// ioredis with `db: 1`, beside a client of database 0.
"use strict";
const Redis = require("ioredis");
const { address, assert, login, request, run } = require("./common.js");

run("ioredis", async () => {
  const [zero, one, waiter] = [0, 1, 1].map((db) => new Redis({ ...address, ...login, db, maxRetriesPerRequest: null }));
  await one.set("name", "one");
  assert.equal(await zero.get("name"), null);
  assert.equal(await one.eval("return redis.call('GET', KEYS[1])", 1, "name"), "one");
  const popped = waiter.blpop("jobs", 0);
  await zero.rpush("jobs", "wrong");
  await one.rpush("jobs", "right");
  assert.deepEqual(await popped, ["jobs", "right"]);

  await one.watch("name");
  await zero.set("name", "zero");
  assert.deepEqual(await one.multi().append("name", "!").exec(), [[null, 4]]);
  await request("restart");
  assert.deepEqual([await zero.get("name"), await one.get("name")], ["zero", "one!"]);
  await zero.flushdb();
});
