// One client for each plane. A client is a function that makes one write, and returns the name of the node that has
// served it. It throws an `AssertionError` if an answer is wrong, and any other error if it has got none.

import assert from 'node:assert/strict'
import { connect } from 'node:net'

export const NODES = { n1: 'http://127.0.0.1:8848', n2: 'http://127.0.0.1:8858', n3: 'http://127.0.0.1:8868' }
/** The lab's port, which uses any running node. */
const LAB = 'http://127.0.0.1:8847'
const REDIS = { host: '127.0.0.1', port: 6379 }
const TIMEOUT_MS = 15_000

async function call(method, url, body) {
  const response = await fetch(url, { method, body, signal: AbortSignal.timeout(TIMEOUT_MS) })
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${await response.text()}`)
  return response
}

const get = async (url) => (await call('GET', url)).json()

export const kill = (node) => call('POST', `${LAB}/v1/lab/faults`, JSON.stringify({ action: 'kill', node }))
export const leader = async () => (await get(`${LAB}/v1/status`)).raft.leader
const shard = async () => (await get(`${LAB}/v1/cache/shards`)).shards[0]
export const hasReplica = async () => (await shard()).replicas.some(({ in_sync }) => in_sync)
/** The node of the cache's primary. Stores have names such as `n1/1`. */
export const primary = async () => (await shard()).primary.store.split('/')[0]

/** Like an SDK, knows all nodes, and moves to the next one after an error. */
function withFailover(first, request) {
  const nodes = [first, ...Object.keys(NODES).filter((node) => node !== first)]
  return async () => {
    try {
      return await request(nodes[0], `${NODES[nodes[0]]}/nacos/v1`)
    } catch (error) {
      nodes.push(nodes.shift())
      throw error
    }
  }
}

function configClient(first) {
  let version = 0
  return withFailover(first, async (node, api) => {
    const url = `${api}/cs/configs?group=DEFAULT_GROUP&dataId=version`
    await call('POST', `${url}&content=${++version}`)
    assert.equal(await get(url), version, 'a published config is missing')
    return node
  })
}

function registryClient(first) {
  let version = 0
  return withFailover(first, async (node, api) => {
    await call('POST', `${api}/ns/instance?serviceName=payments&ip=192.0.2.33&port=8080&metadata=version=${++version}`)
    const { hosts } = await get(`${api}/ns/instance/list?serviceName=payments&healthyOnly=true`)
    assert.equal(hosts.length, 3, "the shop's two instances and this one must be listed")
    assert(
      hosts.some(({ metadata }) => metadata.version === String(version)),
      'a registration is missing',
    )
    return node
  })
}

/** Sends a command whose reply fits into one packet. */
async function redis(command) {
  const socket = connect({ ...REDIS, signal: AbortSignal.timeout(TIMEOUT_MS) })
  socket.write(`${command}\r\n`)
  for await (const reply of socket) return String(reply)
  throw new Error(`${command}: no reply`)
}

/** A failover may lose the latest increments, but not the counter. */
function cacheClient() {
  let hasWritten = false
  return async () => {
    const reply = await redis('INCR visits')
    if (!reply.startsWith(':')) throw new Error(reply)
    assert(!hasWritten || parseInt(reply.slice(1)) > 1, 'the cache has lost its keys')
    hasWritten = true
    return primary()
  }
}

/** The Nacos clients begin at the node `first`. */
export const createClients = (first) => ({
  config: configClient(first),
  registry: registryClient(first),
  cache: cacheClient(),
})
