// Walks a story of the lab: every step, in both views, three window sizes and both languages. With CI_FULL, every story.
// With STORIES, those that it names. With PICTURES, it stores a picture of each step in this folder.

import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { Step, StorySummary, Trace } from '../src/lab/trace'
import { violations, withAxe } from './accessibility'
import { launch, openTab, type Tab } from './browser'
import { answerTo, atStep, startLab } from './lab'
import { collisions, cutOff, LAPTOP, setLook, WIDTHS } from './looks'

/** The window shows the whole page, because texts that are scrolled away are not checked. */
const HEIGHT = 2000
/** What a laptop shows without scrolling. */
const IN_VIEW = '#caption, .panel, nav summary, nav [aria-current]'

const [lab, browser] = await Promise.all([startLab(), launch()])
afterAll(async () => {
  await browser.close()
  lab.stop()
})

const { stories } = (await (await fetch(`${lab.url}v1/lab/stories`)).json()) as { stories: StorySummary[] }
const names =
  process.env.STORIES?.split(' ') ?? (process.env.CI_FULL ? stories.map(({ story }) => story) : ['bob-and-tom'])

/** The messages that a step waits for, by its recorded output, but that the stage does not name. */
async function missingMessages({ page }: Tab, { lines }: Step): Promise<string[]> {
  const awaited = lines.flatMap((line) => /^\w+ -> \w+ (.+)/.exec(line)?.[1] ?? [])
  const shown = await page.locator('.drawing .tag text').allTextContents()
  return awaited.filter((name) => !shown.includes(name)).map((name) => `not shown: ${name}`)
}

/** Steps through the story by keyboard. Returns all faults of its appearance. */
async function walk(tab: Tab, { steps }: Trace, view: string, language: 'en' | 'zh', name: string): Promise<string[]> {
  const { page } = tab
  const found: string[] = []
  const tops = new Set<number>()
  for (const [step, { say }] of steps.entries()) {
    await page.keyboard.press(step === 0 ? 'Home' : 'ArrowRight')
    await atStep(page, step)
    expect(await page.locator('#caption .caption').textContent(), name).toBe(say[language].replaceAll('`', ''))
    tops.add(
      await page
        .locator('figure')
        .first()
        .evaluate((figure) => figure.getBoundingClientRect().top),
    )
    // Axe is slow, and the steps have the same structure.
    const faults = [...(await collisions(page)), ...(step === steps.length >> 1 ? await violations(page) : [])]
    if (view === 'stage') faults.push(...(await missingMessages(tab, steps[step])))
    if (page.viewportSize()!.height === LAPTOP.height) faults.push(...(await cutOff(page, IN_VIEW)))
    found.push(...faults.map((fault) => `${name} step ${step + 1}: ${fault}`))
    if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}-${step + 1}.png`) })
  }
  return tops.size > 1 ? [...found, `${name}: the stage jumps`] : found
}

test.each(names)('every step of %s is accessible and readable', async (story) => {
  const tab = await openTab(browser, `${lab.url}#/lab/absent`, WIDTHS[0], HEIGHT)
  const { page } = tab
  await page.getByRole('alert').waitFor()
  await withAxe(page)
  const link = page.locator(`a[href="#/lab/${story}"]`)
  const folded = page.locator('details:not([open])', { has: link })
  if (await folded.count()) await folded.locator('summary').click()
  const trace = await answerTo<Trace>(page, 'runs', () => link.click())
  expect(trace.failures).toEqual([])
  const found: string[] = []
  for (const { width, height } of [LAPTOP, ...WIDTHS.map((width) => ({ width, height: HEIGHT }))]) {
    await page.setViewportSize({ width, height })
    for (const [at, view] of ['stage', 'spacetime'].entries()) {
      await page.locator('.tabs button').nth(at).click()
      // A theme moves no text. Each view and each language is seen in both themes.
      for (const language of ['en', 'zh'] as const) {
        await setLook(tab, [(language === 'en') === (at === 0) ? 'light' : 'dark', language])
        found.push(...(await walk(tab, trace, view, language, [story, width, view, language].join('-'))))
      }
    }
  }
  expect(found).toEqual([])
  expect(tab.faults).toEqual([])
  await page.close()
})
