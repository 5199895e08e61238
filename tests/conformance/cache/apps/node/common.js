// The contract with the runner.
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { setTimeout: sleep } = require("node:timers/promises");

const PATIENCE_MS = 90_000;
const address = { host: "127.0.0.1", port: Number(process.env.REDIS_PORT) };
const login = { username: process.env.REDIS_USER, password: process.env.REDIS_PASSWORD };
const isCluster = Boolean(process.env.REDIS_CLUSTER);

async function until(check) {
  const end = Date.now() + PATIENCE_MS;
  while (!(await check())) {
    assert(Date.now() < end, `it did not happen in time: ${check}`);
    await sleep(100);
  }
}

async function request(action) {
  console.log("request", action);
  await once(process.stdin, "data");
}

async function connectNodeRedis() {
  const { createClient, createCluster } = require("redis");
  const url = process.env.REDIS_URL;
  const client = isCluster ? createCluster({ rootNodes: [{ url }], defaults: login }) : createClient({ url });
  await client.connect();
  return client;
}

async function run(name, checks) {
  await checks();
  console.log("passed", require(`./node_modules/${name}/package.json`).version);
  process.exit(0);
}

module.exports = { PATIENCE_MS, address, assert, connectNodeRedis, isCluster, login, request, run, until };
