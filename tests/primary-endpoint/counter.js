// Counters with the default settings of ioredis: `counter.js URL`. README.md has the contract.
"use strict";
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Redis } = require("ioredis");

const INTERVAL_MS = 5;

async function count(key) {
  const client = new Redis(process.argv[2]);
  for (;;) {
    const outcome = await client.incr(key).catch((error) => JSON.stringify(String(error)));
    console.log(`${key} ${outcome}`);
    await sleep(INTERVAL_MS);
  }
}

createInterface({ input: process.stdin }).on("line", count);
