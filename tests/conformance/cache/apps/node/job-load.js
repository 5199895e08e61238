// Load for `bench cache`: `job-load.js PORT JOBS`. Adds BullMQ jobs, and checks that each one is completed once.
"use strict";
const { Queue, Worker } = require("bullmq");
const { assert, run, until } = require("./common.js");

const CONCURRENCY = 16;
const [port, jobs] = process.argv.slice(2).map(Number);
const connection = { host: "127.0.0.1", port };

run("bullmq", async () => {
  const queue = new Queue("mail", { connection, defaultJobOptions: { attempts: 3, removeOnComplete: 1000 } });
  const completed = new Set();
  new Worker("mail", async (job) => job.data.number, { connection, concurrency: CONCURRENCY })
    .on("error", assert.ifError)
    .on("completed", (_job, number) => {
      assert(!completed.has(number), `job ${number} was completed twice`);
      completed.add(number);
    });

  let added = 0;
  async function produce() {
    while (added < jobs) await queue.add("welcome", { number: added++, body: "x".repeat(200) });
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, produce));
  await until(() => completed.size === jobs);
  assert.equal(await queue.getJobCountByTypes("waiting", "active", "failed"), 0);
});
