// Two Socket.IO servers with the streams adapter. A client reconnects, and receives the event that it has missed.
"use strict";
const { once } = require("node:events");
const { createServer } = require("node:http");
const { createAdapter } = require("@socket.io/redis-streams-adapter");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");
const { assert, connectNodeRedis, run, until } = require("./common.js");

async function serve() {
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const server = new Server(http, { adapter: createAdapter(await connectNodeRedis()), connectionStateRecovery: {} });
  server.on("connection", (socket) => socket.join("news"));
  return server;
}

run("@socket.io/redis-streams-adapter", async () => {
  const [near, far] = [await serve(), await serve()];
  const received = [];
  const client = io(`http://127.0.0.1:${near.httpServer.address().port}`, { transports: ["websocket"] });
  client.on("item", (item) => received.push(item));
  await until(async () => (await far.in("news").fetchSockets()).length === 1);
  far.to("sports").emit("item", "other room");
  for (const item of [1, Buffer.from([0, 255])]) far.to("news").emit("item", item);
  await until(() => received.length >= 2);

  client.io.engine.close();
  await until(() => near.sockets.sockets.size === 0);
  far.to("news").emit("item", "missed");
  await until(() => received.length >= 3);
  assert.deepEqual(received, [1, Buffer.from([0, 255]), "missed"]);
  assert(client.recovered);
});
