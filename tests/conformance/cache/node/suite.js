// ioredis and node-redis: RESP2, RESP3, TLS, and as clients of a cluster.
//
// The contract (environment, steps, output) is in ../README.md.
"use strict";
const assert = require("node:assert");
const { readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

const server = {
  port: Number(process.env.REDIS_PORT),
  login: { username: "nacos", password: process.env.REDIS_PASSWORD },
  authority: readFileSync(process.env.REDIS_CA),
};
// Longest time for one step.
const STEP_MS = 30_000;

async function report(library, connection, name, step) {
  const line = `step ${library.name} ${library.version} ${connection} ${name}`;
  try {
    const late = sleep(STEP_MS, undefined, { ref: false }).then(() => assert.fail("not finished in time"));
    await Promise.race([step(), late]);
    console.log(`${line} ok`);
    return 0;
  } catch (error) {
    console.log(`${line} fail ${String(error).replace(/\s+/g, " ")}`);
    return 1;
  }
}

async function main() {
  let failed = 0;
  for (const library of [require("./ioredis.js"), require("./node-redis.js")]) {
    for (const connection of library.connections) {
      if ((connection === "cluster") !== (process.env.REDIS_MODE === "auto")) continue;
      failed += await report(library, connection, "login", async () => {
        const login = { ...server.login, password: "wrong" };
        await assert.rejects(library.login(connection, { ...server, login }), /WRONGPASS/);
      });
      const client = await library.connect(connection, server);
      for (const [name, step] of Object.entries(library.steps)) {
        failed += await report(library, connection, name, () => step(client));
      }
    }
  }
  process.exit(failed ? 1 : 0);
}

main();
