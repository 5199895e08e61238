// The GUI Redis Commander, through the requests of its page: server information, the tree of keys, and values.
"use strict";
const { spawn } = require("node:child_process");
const { address, assert, connectNodeRedis, isCluster, login, run, until } = require("./common.js");

const get = async (path) => (await fetch(`http://127.0.0.1:${process.env.WEB_PORT}/${path}`)).json();

run("redis-commander", async () => {
  const client = await connectNodeRedis();
  await client.set("greeting", "hello");
  await client.hSet("cart", "item", "book");
  await client.xAdd("orders", "1-1", { item: "pen" });
  const server = isCluster ? `--clusters ${address.host}:${address.port}` : `--redis-host ${address.host} --redis-port ${address.port}`;
  const account = `--redis-username ${login.username} --redis-password ${login.password}`;
  const options = `--noload --nosave --address 127.0.0.1 --port ${process.env.WEB_PORT} ${server} ${account}`;
  spawn("node_modules/.bin/redis-commander", options.split(" "), { stdio: ["ignore", 2, 2] });
  await until(async () => (await get("apiv2/server/info").catch(() => null))?.data?.[0]?.info?.length);

  const [{ info, connectionId }] = (await get("apiv2/server/info")).data;
  const fields = Object.fromEntries(info.map(({ key, value }) => [key, value]));
  assert.equal(fields["Redis mode"], isCluster ? "cluster" : "standalone");
  assert(fields["Used memory"] > 0);
  const id = encodeURIComponent(connectionId);
  const tree = (await get(`apiv2/keystree/${id}`)).data;
  assert.deepEqual(tree.map((key) => key.rel), ["hash", "string", "stream"]);
  for (const [key, value] of Object.entries({ greeting: /hello/, cart: /book/, orders: /pen/ })) {
    assert.match(JSON.stringify(await get(`apiv2/key/${id}/${key}`)), value);
  }
});
