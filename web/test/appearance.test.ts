// Each page in two widths, two themes and two languages: accessible, and nothing wider than its place.
// With CI_FULL, in all combinations. With PICTURES, it stores a picture of each in this folder.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster } from './cluster'
import { createSubjects, places } from './subjects'

const WIDTHS = [1280, 390]
const ALL_LOOKS = [['light', 'en'], ['dark', 'zh'], ['dark', 'en'], ['light', 'zh']]
const LOOKS = process.env.CI_FULL ? ALL_LOOKS : ALL_LOOKS.slice(0, 2)
const NAME = `shop-trade-${'very-'.repeat(9)}long`
const LONG_CLASS = `providers:com.example.shop.trade.api.${'Very'.repeat(30)}LongFacade:1.0.0:`
const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

let cluster: Cluster
let browser: Browser

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  await createSubjects(cluster, NAME)
  await cluster.register({ namespace: NAME, group: NAME, name: LONG_CLASS, address: '10.0.0.1:20880' })
})
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

interface Axe {
  run(context: Document, options: object): Promise<{ violations: { id: string; nodes: { html: string }[] }[] }>
}

async function violations(page: Page): Promise<string[]> {
  const found = await page.evaluate(async () => {
    const { axe } = globalThis as unknown as { axe: Axe }
    const { violations } = await axe.run(document, { preload: false })
    return violations.map(({ id, nodes }) => `${id}: ${nodes.slice(0, 3).map(({ html }) => html.slice(0, 160)).join(' | ')}`)
  })
  const wide = await page.evaluate(() =>
    // The slider of the ribbon is wider, so that the middle of its handle reaches both ends.
    [...document.querySelectorAll('body :not(.ribbon-lines)')]
      // Texts of drawings have no place of their own, and are measured with rounded numbers.
      .filter((place) => place instanceof HTMLElement)
      .filter((place) => place.clientWidth > 0 && place.scrollWidth > place.clientWidth + 1 && getComputedStyle(place).overflowX === 'visible')
      .map((place) => `wider than its place: ${place.outerHTML.slice(0, 160)}`),
  )
  return [...found, ...wide]
}

async function setLook({ page }: Tab, [theme, language]: string[]) {
  await page.evaluate(([theme, language]) => {
    const root = document.documentElement
    const buttons = document.querySelectorAll<HTMLElement>('.me button')
    if (root.dataset.theme !== theme) buttons[1].click()
    if (!root.lang.startsWith(language)) buttons[0].click()
  }, [theme, language])
  await page.locator(`html[data-theme=${theme}]:lang(${language})`).waitFor({ state: 'attached' })
}

test.each(WIDTHS)('pages at a width of %i are accessible and fit', async (width) => {
  const tab = await openTab(browser, cluster.url, width)
  await tab.page.getByLabel('Password').waitFor()
  // The content security policy refuses an element with a foreign script.
  await tab.page.evaluate(AXE)
  expect(await violations(tab.page), 'login').toEqual([])
  await logIn(tab)
  const found: string[] = []
  for (const [at, place] of places(NAME).entries()) {
    await setLook(tab, ['light', 'en'])
    await openPlace(tab, place)
    for (const look of LOOKS) {
      await setLook(tab, look)
      found.push(...(await violations(tab.page)).map((text) => [...place, ...look, text].join(' ')))
      if (process.env.PICTURES) await tab.page.screenshot({ path: join(process.env.PICTURES, `${at}-${width}-${look.join('-')}.png`) })
    }
  }
  expect(found).toEqual([])
  expect(tab.faults).toEqual([])
})
