// BullMQ with priorities, a delay, retries and a flow. Its events arrive through a stream.
"use strict";
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");
const { Cluster } = require("ioredis");
const { PATIENCE_MS, address, assert, isCluster, login, run, until } = require("./common.js");

async function work(job) {
  if (job.attemptsMade < job.data.failures) throw new Error("out of stock");
  return Object.values(await job.getChildrenValues()).reduce((sum, value) => sum + value, job.data.value);
}

run("bullmq", async () => {
  const options = isCluster
    ? { connection: new Cluster([address], { redisOptions: login }), prefix: "{shop}" }
    : { connection: { ...address, ...login } };
  const queueName = "orders";
  const queue = new Queue(queueName, options);
  const completed = [];
  const events = new QueueEvents(queueName, { ...options, lastEventId: "0" }).on("completed", (event) => completed.push(event.returnvalue));
  const result = (job) => job.waitUntilFinished(events, PATIENCE_MS);

  await queue.addBulk([3, 1, 2].map((value) => ({ name: "ranked", data: { value }, opts: { priority: value } })));
  new Worker(queueName, work, options).on("error", assert.ifError);
  await until(() => completed.length === 3);
  assert.deepEqual(completed, [1, 2, 3]);
  assert.equal(await result(await queue.add("delayed", { value: 4 }, { delay: 300 })), 4);
  assert.equal(await result(await queue.add("retried", { value: 5, failures: 2 }, { attempts: 3, backoff: 50 })), 5);
  await assert.rejects(result(await queue.add("failing", { failures: 1 })), /out of stock/);
  const part = (value) => ({ name: "part", queueName, data: { value } });
  const flow = await new FlowProducer(options).add({ ...part(1), children: [part(10), part(100)] });
  assert.equal(await result(flow.job), 111);

  assert.deepEqual(await queue.getJobCounts("completed", "failed", "active"), { completed: 8, failed: 1, active: 0 });
  if (!isCluster) assert.equal(await queue.getWorkersCount(), 1);
  await queue.obliterate();
  assert.equal(await queue.getCompletedCount(), 0);
});
