// BullMQ's jobs across a partition: `partitioned-jobs.js produce|verify`. The contract is in the README of tests/linearizability.
"use strict";
const { text } = require("node:stream/consumers");
const { Queue, Worker } = require("bullmq");
const { Cluster } = require("ioredis");
const { until } = require("./common.js");

const addresses = process.env.REDIS_ADDRESSES.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});
const options = {
  connection: process.env.REDIS_MODE === "auto" ? new Cluster(addresses) : { sentinels: addresses, name: "default" },
  prefix: `{${process.env.REDIS_TAG}}`,
};
const logError = (error) => console.error(error.message);
const queue = new Queue("orders", options).on("error", logError);

function produce() {
  let next = 0;
  setInterval(() => {
    const id = String(next++);
    queue.add("order", { id }).then(() => console.log(id), logError);
  }, 200);
}

async function verify() {
  const missing = new Set((await text(process.stdin)).split("\n"));
  new Worker(queue.name, async (job) => missing.delete(job.data.id), options).on("error", logError);
  await until(async () => (await queue.getJobCountByTypes("waiting", "active")) === 0);
  process.stdout.write([...missing].join("\n"), () => process.exit(0));
}

const roles = { produce, verify };
roles[process.argv[2]]();
