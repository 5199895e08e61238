// What a newcomer sees of `trine dev` on a laptop.

import { afterAll, afterEach, expect, test } from 'vitest'
import { launch, openPlace, openTab } from './browser'
import { startLab } from './lab'
import { cutOff, LAPTOP } from './looks'

const PATIENCE = { timeout: 60_000 }

const [dev, browser] = await Promise.all([startLab('dev', '--cache-cluster=single', '--cache-replicas=1'), launch()])
const tab = await openTab(browser, dev.url, LAPTOP.width, LAPTOP.height)
const { page } = tab
const texts = (selector: string) => expect.poll(() => page.locator(selector).allInnerTexts(), PATIENCE)

afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser.close()
  dev.stop()
})

test('cards of the overview name their protocols', async () => {
  await texts('.planes h2 small').toEqual(['Distro', 'Raft', 'failover by Raft', 'SWIM gossip'])
  expect(await cutOff(page, '.planes')).toEqual([])
})

test('charts say what they count, for how long, and how high they reach', async () => {
  const load = { pushes: [0, 1200, 3], config_writes: [0, 0, 0], requests: [5] }
  await page.route('**/v1/load', (route) => route.fulfill({ json: load }))
  await page.reload()
  await expect
    .poll(async () => (await page.locator('.planes figure').allInnerTexts()).map((text) => text.split(/\n+/)), PATIENCE)
    .toEqual([
      ['Pushes per minute', 'last 3 min', expect.stringMatching(/^peak 1.200$/)],
      ['Config changes per minute', 'last 3 min', 'peak 0'],
      ['Requests per minute', 'no data yet'],
    ])
  expect(await cutOff(page, '.planes')).toEqual([])
})

test('timeline of a new cluster is shorter than an hour', async () => {
  const length = await page.getByRole('slider').evaluate(({ min, max }: HTMLInputElement) => Number(max) - Number(min))
  expect(length).toBeLessThan(3_600_000)
})

test('single cache shows its primary, and a replica with its lag', async () => {
  await openPlace(tab, ['/cache'])
  const picture = page.getByRole('figure', { name: 'One primary' })
  await expect.poll(() => picture.innerText(), PATIENCE).toMatch(/n\d\/1\s+primary\s+lag 0\sB →\s+n\d\/1\s+replica/)
})

test.each(['Raft', 'Distro', 'Gossip'])('search for %s leads to its stories', async (protocol) => {
  await page.goto(`${dev.url}#/`)
  await page.getByRole('link', { name: 'Open the lab' }).waitFor()
  await page.keyboard.press('Control+k')
  await page.getByRole('dialog').getByRole('combobox').fill(protocol.toLowerCase())
  await page.keyboard.press('Enter')
  await page.getByRole('list', { name: protocol }).locator('[aria-current]').waitFor()
  expect(await cutOff(page, 'nav summary, nav [aria-current]')).toEqual([])
})

test('members are sorted', async () => {
  await page.goto(`${dev.url}#/cluster`)
  await texts('.members button').toEqual([/^n1/, /^n2/, /^n3/].map((name) => expect.stringMatching(name)))
})
