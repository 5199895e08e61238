// Kills a node of the running demo, and records the replies to the clients and the screens of the console.

import assert, { AssertionError } from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { trine } from '../demo.js'
import { createClients, hasReplica, kill, leader, NODES, primary } from './clients.js'
import { CONSOLE } from './frame.js'

const DURATION_MS = 16_000
const KILL_AT_MS = 5_000
const WRITE_INTERVAL_MS = 200
const SCREEN_INTERVAL_MS = 500
/** Each client must have replies in this last part of the recording. */
const END_MS = 2_000
const WAIT_MS = 60_000

async function waitUntil(what, condition) {
  const deadline = performance.now() + WAIT_MS
  while (!(await condition())) {
    assert(performance.now() < deadline, `timed out waiting until ${what}`)
    await sleep(WRITE_INTERVAL_MS)
  }
}

/** Makes the node of the cache's primary the Raft leader too, so that its loss is the worst case. */
async function prepareVictim() {
  await waitUntil('the cache has a replica', hasReplica)
  const victim = await primary()
  if ((await leader()) !== victim) trine(`cluster transfer-leader ${victim}`)
  await waitUntil(`${victim} leads`, async () => (await leader()) === victim)
  return victim
}

async function openConsole(browser, locale, node) {
  const viewport = { width: CONSOLE.width, height: 768 }
  const page = await browser.newPage({
    viewport,
    deviceScaleFactor: 2,
    reducedMotion: 'reduce',
    bypassCSP: true,
    locale,
  })
  await page.goto(NODES[node])
  // The lower edge of the picture would cut through these.
  await page.addStyleTag({ content: '.invitation, .planes { visibility: hidden }' })
  await page.getByRole('heading', { name: /3 nodes agree|3 个节点.*一致/ }).waitFor({ timeout: WAIT_MS })
  return page
}

/** Repeats an action until the recording ends. Returns its results with their times. */
async function sample(clock, intervalMs, action) {
  const samples = []
  while (clock() < DURATION_MS) {
    const value = await action()
    if (value) samples.push({ at: clock(), value })
    await sleep(intervalMs - (clock() % intervalMs))
  }
  return samples
}

/** A request may fail during the failover, but no answer may be wrong. */
function ignoreOutage(error) {
  if (error instanceof AssertionError) throw error
}

async function mapValues(object, action) {
  return Object.fromEntries(await Promise.all(Object.entries(object).map(async ([k, v]) => [k, await action(v)])))
}

function verify({ victim, replies }) {
  for (const [plane, samples] of Object.entries(replies)) {
    assert.equal(samples[0]?.value, victim, `${plane}: the client did not begin at ${victim}`)
    const last = samples.at(-1)
    assert(last.value !== victim && last.at > DURATION_MS - END_MS, `${plane}: the client did not go on`)
  }
}

/** All times are in milliseconds since the start of the recording. */
export async function record(browser, locales) {
  const victim = await prepareVictim()
  const survivor = Object.keys(NODES).find((node) => node !== victim)
  const pages = {}
  for (const locale of locales) pages[locale] = await openConsole(browser, locale, survivor)

  const start = performance.now()
  const clock = () => performance.now() - start
  const write = (client) => sample(clock, WRITE_INTERVAL_MS, () => client().catch(ignoreOutage))
  const film = (page) => sample(clock, SCREEN_INTERVAL_MS, () => page.screenshot({ clip: { x: 0, y: 0, ...CONSOLE } }))
  const [replies, screens, killedAt] = await Promise.all([
    mapValues(createClients(victim), write),
    mapValues(pages, film),
    sleep(KILL_AT_MS)
      .then(() => kill(victim))
      .then(clock),
  ])
  await mapValues(pages, (page) => page.close())
  const recording = { victim, killedAt, duration: DURATION_MS, replies, screens }
  verify(recording)
  return recording
}
