"use strict";
const assert = require("node:assert");
const { execSync } = require("node:child_process");
const { setTimeout: sleep } = require("node:timers/promises");

const PATIENCE_MS = 20_000;

/** Repeats a check until it is true. */
async function until(check) {
  const end = Date.now() + PATIENCE_MS;
  while (!(await check())) {
    assert(Date.now() < end, "it did not happen in time");
    await sleep(20);
  }
}

module.exports = {
  LARGE: "0123456789abcdef".repeat(1 << 16),
  NUMBERS: [...Array(1000).keys()].map(String),
  restartServer: () => execSync(process.env.REDIS_RESTART),
  sleep,
  until,
};
