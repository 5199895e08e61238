// The writers of ../auto.py: `writer.js ioredis|node-redis`. Their contract is in ../../README.md.
"use strict";
const { readFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { Cluster } = require("ioredis");
const { createCluster } = require("redis");

const seeds = process.env.REDIS_HOSTS.split(",").map((host) => ({ host, port: Number(process.env.REDIS_PORT) }));
const login = { username: "nacos", password: process.env.REDIS_PASSWORD };
const ca = readFileSync(process.env.REDIS_CA);

// Both libraries reconnect by themselves, and need a listener for the errors of their attempts.
const libraries = {
  async ioredis() {
    const client = new Cluster(seeds, { redisOptions: { ...login, tls: { ca } } }).on("error", () => {});
    return (key, number) => client.rpush(key, number);
  },
  async "node-redis"() {
    const rootNodes = seeds.map((socket) => ({ socket }));
    const client = createCluster({ rootNodes, defaults: { ...login, socket: { tls: true, ca } } });
    await client.on("error", () => {}).connect();
    return (key, number) => client.rPush(key, number);
  },
};

async function main() {
  const append = await libraries[process.argv[2]]();
  for await (const line of createInterface({ input: process.stdin })) {
    const [key, number] = line.split(" ");
    append(key, number).then(
      () => console.log(`${number} ok`),
      (error) => console.log(`${number} ${error.constructor.name}: ${error.message.replace(/\s+/g, " ")}`),
    );
  }
  process.exit();
}

main();
