// Each page in two widths, two themes and two languages: accessible, and nothing wider than its place.
// With CI_FULL, in all combinations. With PICTURES, it stores a picture of each in this folder.

import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab } from './browser'
import { Cluster } from './cluster'
import { LOOKS, setLook, WIDTHS } from './looks'
import { createSubjects, places } from './subjects'

const NAME = `shop-trade-${'very-'.repeat(9)}long`
const LONG_CLASS = `providers:com.example.shop.trade.api.${'Very'.repeat(30)}LongFacade:1.0.0:`

let cluster: Cluster
let browser: Browser
let revision: number

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  revision = await createSubjects(cluster, NAME)
  await cluster.register({ namespace: NAME, group: NAME, name: LONG_CLASS, address: '10.0.0.1:20880' })
})
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test.each(WIDTHS)('pages at a width of %i are accessible and fit', async (width) => {
  const tab = await openTab(browser, cluster.url, width)
  await tab.page.getByLabel('Password').waitFor()
  await withAxe(tab.page)
  expect(await violations(tab.page), 'login').toEqual([])
  await logIn(tab)
  const found: string[] = []
  for (const [at, place] of places(NAME, revision).entries()) {
    await setLook(tab, ['light', 'en'])
    await openPlace(tab, place)
    for (const look of LOOKS) {
      await setLook(tab, look)
      found.push(...(await violations(tab.page)).map((text) => [...place, ...look, text].join(' ')))
      if (process.env.PICTURES)
        await tab.page.screenshot({ path: join(process.env.PICTURES, `${at}-${width}-${look.join('-')}.png`) })
    }
  }
  expect(found).toEqual([])
  expect(tab.faults).toEqual([])
})
