// The page of the cache in the mode `auto`. With `PICTURES=DIR`, it stores pictures in this folder.

import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { CacheShards } from '../src/api/types'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster } from './cluster'
import { WIDTHS } from './looks'
import { cut } from './network'

const PATIENCE = { timeout: 60_000 }

let cluster: Cluster
let browser: Browser
let tab: Tab

const shards = () => tab.page.getByRole('table', { name: 'Shards' })
const contents = () => tab.page.getByRole('table', { name: 'Contents' }).locator('tbody tr')
const picture = (name: string) =>
  process.env.PICTURES && tab.page.screenshot({ path: `${process.env.PICTURES}/cache-${name}.png` })

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start('auto', { withTeam: false }), launch()])
  tab = await openTab(browser, cluster.url, 1280, 1500)
  await logIn(tab)
})
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test('shards show their replicas with the lag, and the plan', async () => {
  await openPlace(tab, ['/cache'])
  await expect.poll(() => shards().getByText('in sync · lag 0 B').count(), PATIENCE).toBe(3)
  expect(await shards().getByRole('row').nth(1).innerText()).toMatch(/5,461\s+[\d.]+\s\w*B\s+\d+\s%\s+eventual\s+works/)
  await tab.page.getByText('No step is due.').waitFor()
})

test('slot map names the owners, is accessible and fits', async () => {
  const legend = tab.page.getByRole('figure', { name: 'hash slots' }).getByRole('listitem')
  const owner = expect.stringMatching(/n\d\/\d\s+5,46\d slots/)
  await expect.poll(() => legend.allInnerTexts(), PATIENCE).toEqual([owner, owner, owner])
  await withAxe(tab.page)
  for (const width of WIDTHS.toReversed()) {
    await tab.page.setViewportSize({ width, height: 1500 })
    expect(await violations(tab.page)).toEqual([])
  }
})

test('collections show their elements, and a long one in pages', async () => {
  const items = Array.from({ length: 150 }, (_, index) => `item${index}`).join(' ')
  for (const command of [
    'hset a-hash colour <b>blue</b>',
    'sadd a-set red',
    'zadd a-zset 1.5 bob',
    `rpush a-list ${items}`,
  ]) {
    expect(await cluster.redis(command)).toMatch(/^:/)
  }
  for (const [key, first] of [
    ['a-hash', 'colour\t<b>blue</b>'],
    ['a-set', 'red'],
    ['a-zset', 'bob\t1.5'],
    ['a-list', '0\titem0'],
  ]) {
    await openPlace(tab, ['/cache?pattern=a-', key])
    expect(await contents().first().innerText()).toBe(first)
  }
  expect(await contents().count()).toBe(100)
  await tab.page.getByRole('button', { name: 'Next page' }).click()
  await expect.poll(() => contents().first().innerText(), PATIENCE).toBe('100\titem100')
  expect([await contents().count(), await tab.page.getByRole('button', { name: 'Next page' }).isDisabled()]).toEqual([
    50,
    true,
  ])
  await tab.page.getByRole('button', { name: 'Previous page' }).click()
  await expect.poll(() => contents().count(), PATIENCE).toBe(100)
})

test('keys of every node are listed with their details, expire and are deleted', async () => {
  const { page } = tab
  const confirm = (name: string) => page.getByRole('dialog').getByRole('button', { name }).click()
  // These tags belong to the first, second and last third of the slots.
  for (const key of ['cart:{b}', 'cart:{c}', 'cart:{a}']) {
    await cluster.redis(`hset ${key} item 1`)
    await openPlace(tab, ['/cache', key, 'Change expiry'])
    const row = page.getByRole('table', { name: 'Keys' }).locator('.line', { hasText: key })
    expect(await row.innerText()).toMatch(/hash\s+\d+\sB\s+never/)
    await confirm('Save')
    await row.getByText(/59\smin|1\sh/).waitFor()
    await picture('keys')
    await page.getByRole('button', { name: 'Change expiry' }).click()
    await page.getByLabel('Never expire').check()
    await confirm('Save')
    await row.getByText('never').waitFor()
    await page.getByRole('button', { name: 'Delete' }).click()
    await confirm('Delete')
    await row.waitFor({ state: 'detached' })
    expect(await cluster.redis(`exists ${key}`)).toBe(':0')
  }
})

test('a move is listed, with its progress while it runs', async () => {
  const { page } = tab
  await cluster.call('POST', 'v1/cache/moves', { slots: [0, 99], to: 1 })
  await openPlace(tab, ['/cache?pattern=a-', 'a-hash'])
  await page.getByText(/100 slots from shard 0 to shard 1.*done at/s).waitFor()
  // A real move is over before the page asks. The simulator's test `progress_and_end_of_a_move_are_shown` checks the numbers.
  await page.route(/v1\/cache\/shards/, async (route) => {
    const map: CacheShards = await cluster.call('GET', 'v1/cache/shards?progress=true')
    map.moves.push({
      index: 999,
      from: 2,
      to: 0,
      slots: [[11_000, 12_023]],
      purpose: 'load',
      copied: { keys: 500, bytes: 2 ** 24 },
      total: { keys: 2000, bytes: 2 ** 26 },
    })
    await route.fulfill({ json: map })
  })
  await page.getByText('500 of 2,000 keys, 16.0 MiB of 64.0 MiB').waitFor()
  expect(await page.getByRole('progressbar').evaluate((bar: HTMLProgressElement) => bar.position)).toBe(0.25)
  await picture('move')
  await page.unrouteAll({ behavior: 'wait' })
})

test('a shard that may have lost writes does not just work', async () => {
  const { page } = tab
  // The warning has the form of `shard_warnings.rs` in `api-types`.
  const command = 'trine cache acknowledge-loss 1'
  const loss = { kind: 'data-loss', text: '', command, values: { shard: '1', time: new Date().toISOString() } }
  await page.route(/v1\/warnings/, (route) => route.fulfill({ json: { items: [loss], silent: [] } }))
  await openPlace(tab, ['/cache'])
  await page.getByRole('alert').getByText(command).waitFor()
  const states = shards().locator('[role=cell]:last-child')
  expect(await states.allInnerTexts()).toEqual(['works', 'writes may be lost', 'works'])
  await picture('loss')
  await page.unrouteAll({ behavior: 'wait' })
  await expect.poll(() => states.allInnerTexts(), PATIENCE).toEqual(['works', 'works', 'works'])
})

test('a lost node leaves replicas that are down', async () => {
  cut(2)
  await expect
    .poll(
      () =>
        shards()
          .getByRole('row')
          .filter({ hasText: /n3\/\d\s+down/ })
          .count(),
      PATIENCE,
    )
    .toBe(2)
  await picture('failover')
  expect(tab.faults).toEqual([])
})
