// A list of very many services. The page reads and draws only what is visible.

import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openTab, type Tab } from './browser'
import { Cluster } from './cluster'

/** In a full run, the quota of one namespace. */
const COUNT = process.env.CI_FULL ? 50_000 : 10_000
/** Requests at a time. */
const WRITERS = 64
const ROWS_MAX = 100

let cluster: Cluster
let browser: Browser
let tab: Tab

const name = (at: number) => `service-${String(at).padStart(6, '0')}`

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start('single', { withTeam: false }), launch()])
  let next = 0
  const write = async () => {
    while (next < COUNT) await cluster.call('PUT', `v1/services/${name(next++)}`)
  }
  await Promise.all(Array.from({ length: WRITERS }, write))
  tab = await openTab(browser, cluster.url)
  await logIn(tab)
})
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

/** Changes the page, and waits until the first row has this name. Returns the milliseconds in between. */
function measure({ page }: Tab, change: { hash?: string; filter?: string }, first: string): Promise<number> {
  return page.evaluate(
    async ([{ hash, filter }, first]) => {
      const began = performance.now()
      if (hash) location.hash = hash
      if (filter !== undefined) {
        const field = document.querySelector<HTMLInputElement>('#page input[type=search]')!
        field.value = filter
        field.dispatchEvent(new Event('input'))
      }
      while (!document.querySelector('.long .line')?.textContent?.includes(first))
        await new Promise(requestAnimationFrame)
      return performance.now() - began
    },
    [change, first] as const,
  )
}

test('list of very many services draws and reads only what is visible', async () => {
  const { page } = tab
  let reads = 0
  page.on('request', (request) => {
    const { pathname, searchParams } = new URL(request.url())
    if (pathname === '/v1/services' && searchParams.get('limit') !== '1') reads++
  })
  const times = { open: await measure(tab, { hash: '/services' }, name(0)), filter: [] as number[], scroll: 0 }
  expect(reads).toBeLessThanOrEqual(2)
  for (const at of [4321, 5432, 6543, 7654, 8765])
    times.filter.push(await measure(tab, { filter: String(at) }, name(at)))
  await measure(tab, { filter: '' }, name(0))
  reads = 0
  const began = Date.now()
  await page.locator('.long').evaluate((list) => list.scrollTo(0, list.scrollHeight))
  await page.getByRole('link', { name: name(COUNT - 1) }).waitFor()
  times.scroll = Date.now() - began
  expect(await page.locator('.long .line').count()).toBeLessThan(ROWS_MAX)
  expect(reads).toBeLessThanOrEqual(4)
  console.log(
    `${COUNT} services, milliseconds until the rows are shown: ${JSON.stringify(times, (_, value) => (typeof value === 'number' ? Math.round(value) : value))}`,
  )
  expect(tab.faults).toEqual([])
})
