// Two Express applications share their sessions through connect-redis.
"use strict";
const { once } = require("node:events");
const { RedisStore } = require("connect-redis");
const express = require("express");
const session = require("express-session");
const { assert, connectNodeRedis, run } = require("./common.js");

async function serve() {
  const store = new RedisStore({ client: await connectNodeRedis(), prefix: "shop:" });
  const http = express()
    .use(session({ store, resave: false, saveUninitialized: false, secret: "conformance" }))
    .get("/visit", (request, response) => response.json((request.session.visits = (request.session.visits ?? 0) + 1)))
    .get("/count", (request, response) => response.json(request.session.visits ?? 0))
    .get("/leave", (request, response) => request.session.destroy((error) => response.json(!error)))
    .listen(0, "127.0.0.1");
  await once(http, "listening");
  return `http://127.0.0.1:${http.address().port}`;
}

run("connect-redis", async () => {
  const [first, second] = [await serve(), await serve()];
  for (let visitor = 0; visitor < 10; visitor++) {
    const response = await fetch(`${first}/visit`);
    assert.equal(await response.json(), 1);
    const headers = { cookie: response.headers.get("set-cookie").split(";")[0] };
    const get = async (url) => (await fetch(url, { headers })).json();
    assert.equal(await get(`${second}/visit`), 2);
    assert.equal(await get(`${first}/count`), 2);
    assert.equal(await get(`${second}/leave`), true);
    assert.equal(await get(`${first}/count`), 0);
  }
});
