// The overview during the tour's partition of three nodes against three.

import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, expect, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, openTab } from './browser'
import { startLab } from './lab'
import { LAPTOP, LOOKS, setLook } from './looks'

const PATIENCE = { timeout: 60_000 }
const NEAR = ['n1 – n2', 'n1 – n3', 'n2 – n3']
const FAR = ['n4 – n5', 'n4 – n6', 'n5 – n6']

const [dev, browser] = await Promise.all([startLab('dev', '--nodes=6'), launch()])
const tab = await openTab(browser, dev.url, LAPTOP.width, LAPTOP.height)
const { page } = tab

afterAll(async () => {
  await browser.close()
  dev.stop()
})

const links = (state: string) =>
  expect.poll(() => page.locator(`.cluster-picture .link.${state} title`).allTextContents(), PATIENCE)
const hollowNodes = () => expect.poll(() => page.locator('.seat.apart').count(), PATIENCE)

async function change(fault: object) {
  const response = await page.request.post(`${dev.url}v1/lab/faults`, { data: fault })
  expect(response.status()).toBe(200)
}

async function inEachLook(name: string, check?: (page: Page) => Promise<void>) {
  await withAxe(page)
  for (const look of LOOKS) {
    await setLook(tab, look)
    await check?.(page)
    if (process.env.PICTURES)
      await page.screenshot({ path: join(process.env.PICTURES, `${name}-${look.join('-')}.png`) })
    expect(await violations(page)).toEqual([])
  }
  await setLook(tab, LOOKS[0])
}

test('six nodes have six colours', async () => {
  await page.getByRole('heading', { name: 'All 6 nodes agree.' }).waitFor()
  await inEachLook('six', async (page) => {
    const fills = await page.locator('.seat').evaluateAll((seats) => seats.map((seat) => getComputedStyle(seat).fill))
    expect(new Set(fills).size).toBe(6)
    expect(fills).not.toContain('rgb(0, 0, 0)')
  })
})

test('timeline has room for six lines', async () => {
  const heights = await page
    .locator('.ribbon-lines path')
    .evaluateAll((lines: SVGPathElement[]) =>
      lines.map((it) => it.getBBox().y / it.ownerSVGElement!.viewBox.baseVal.height),
    )
  expect(heights.filter((share) => share > 0 && share < 1)).toHaveLength(6)
})

test('trine dev shows both sides of a partition', async () => {
  await change({ action: 'split', nodes: ['n4', 'n5', 'n6'] })
  await page.getByRole('img', { name: 'No link to n4, n5, n6' }).waitFor()
  await links('linked').toEqual([...NEAR, ...FAR])
  await links('cut').toHaveLength(9)
  await hollowNodes().toBe(0)
  await inEachLook('both-sides')
})

test('trine dev shows faults on the far side', async () => {
  await change({ action: 'cut', nodes: ['n5', 'n4'], one_way: true })
  await links('linked').toEqual([...NEAR, 'n4 – n6', 'n5 – n6'])
  await change({ action: 'kill', node: 'n6' })
  await links('linked').toEqual(NEAR)
  await hollowNodes().toBe(1)
})

test('other servers show the far side as unknown', async () => {
  await page.route('**/v1/lab/**', (route) => route.fulfill({ status: 404 }))
  await page.reload()
  await links('unknown').toEqual(FAR)
  await links('linked').toEqual(NEAR)
  await hollowNodes().toBe(3)
  await inEachLook('one-side')
  expect(tab.faults).toEqual([])
})
