// What a user does in the lab, with the real simulator behind it.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Comparison, StorySummary, Trace } from '../src/lab/trace'
import { violations, withAxe } from './accessibility'
import { launch, openTab, type Tab } from './browser'
import { BINARY } from './cluster'
import { answerTo, atStep, holdBack, type Lab, startLab } from './lab'
import { collisions, LOOKS, setLook, WIDTHS } from './looks'

const STORY = 'bob-and-tom'
const POLL = { timeout: 60_000 }

const folder = mkdtempSync(join(tmpdir(), 'trine-lab-'))
let lab: Lab
let browser: Browser
let tab: Tab
let trace: Trace

const run = (...words: string[]) => execFileSync(BINARY, ['lab', ...words], { encoding: 'utf8', maxBuffer: Infinity })
const button = (name: string) => tab.page.getByRole('button', { name, exact: true })
const clock = async () => parseFloat((await tab.page.locator('.clock b').textContent())!)

async function open(url: string, width?: number, height?: number) {
  tab = await openTab(browser, url, width, height)
  await withAxe(tab.page)
  return tab.page
}

async function openStep(step: number, width?: number) {
  const page = await open(`${lab.url}#/lab/${STORY}?step=${step + 1}`, width)
  await atStep(page, step)
  return page
}

/** Checks what the page shows while the run that `act` requests has not arrived. */
async function expectWaiting(text: string, act: () => Promise<unknown>) {
  const { page } = tab
  const release = await holdBack(page, '**/v1/lab/runs')
  await act()
  const bar = page.getByRole('progressbar', { name: text })
  await bar.waitFor()
  expect(await bar.getAttribute('value'), 'the amount of work is unknown').toBeNull()
  const isOnTop = await bar.evaluate((it) => {
    const { x, y, width, height } = it.getBoundingClientRect()
    return document.elementFromPoint(x + width / 2, y + height / 2) === it
  })
  expect(isOnTop).toBe(true)
  await page.getByRole('status').getByText(text).waitFor()
  await page
    .getByRole('timer')
    .getByText(/^[1-9]/)
    .waitFor()
  expect(await violations(page)).toEqual([])
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `waiting-${text}.png`) })
  release()
  await bar.waitFor({ state: 'detached' })
  await page.locator('#caption').waitFor()
}

beforeAll(async () => {
  ;[lab, browser] = await Promise.all([startLab(), launch()])
  trace = JSON.parse(run('run', STORY, '-o', 'json'))
})
afterEach(async () => {
  await tab.page.close()
  expect(tab.faults).toEqual([])
})
afterAll(async () => {
  await browser?.close()
  lab?.stop()
  rmSync(folder, { recursive: true })
})

test('overview of trine dev leads to the lab, and back', async () => {
  const dev = await startLab('dev')
  onTestFinished(dev.stop)
  const page = await open(dev.url)
  await page.getByRole('navigation').getByRole('link', { name: 'Lab' }).waitFor()
  await page.getByRole('link', { name: 'Open the lab' }).click()
  await atStep(page, 0)
  await page.getByRole('link', { name: 'Console' }).click()
  await page.getByRole('link', { name: 'Open the lab' }).waitFor()
})

test('server without a node opens the lab', async () => {
  const page = await open(lab.url)
  await atStep(page, 0)
  expect(await page.getByRole('link', { name: 'Console' }).count()).toBe(0)
  expect(await page.locator('nav [aria-current]').textContent()).toBe('Introduction')
  expect(await page.locator('.disc').count()).toBe(1)
  expect(await page.locator('.script').isVisible()).toBe(false)
  await button('Script').click()
  await page.locator('.script').waitFor()
})

test('story links to its protocol page and its source file', async () => {
  const page = await openStep(2)
  await page.getByRole('link', { name: 'Protocol page' }).click()
  await page.getByRole('heading', { name: 'Raft', exact: true }).waitFor()
  expect(await violations(page)).toEqual([])
  await page.getByRole('link', { name: 'Source: raft.rs' }).click()
  expect(await page.locator('article pre').textContent()).toBe(trace.references!.source.text)
  await page.getByRole('link', { name: 'Back to the story' }).click()
  await page.locator('#caption').waitFor()
  await atStep(page, 2)
})

test('protocol page has headings of three sizes, and links that work', async () => {
  const page = await open(`${lab.url}#/lab/paxos-duel?read=page`)
  const article = page.locator('article')
  await article.getByRole('link', { name: 'as in Raft' }).click()
  await article.getByRole('heading', { name: 'Raft', exact: true }).waitFor()
  const top = async (name: string) => (await article.getByRole('heading', { name, exact: true }).boundingBox())!.y
  expect(await top('Raft')).toBeLessThan(0)
  expect(await top('Extensions')).toBeLessThan(page.viewportSize()!.height)

  const size = (name: string) =>
    article.getByRole('heading', { name, exact: true }).evaluate((it) => parseFloat(getComputedStyle(it).fontSize))
  expect(await size('Raft')).toBeGreaterThan(await size('How it works'))
  expect(await size('How it works')).toBeGreaterThan(await size('Reading'))
  expect(await article.locator('ol li').count()).toBeGreaterThan(0)

  await article.getByRole('link', { name: 'Bob and Tom' }).click()
  await page.waitForURL(`${lab.url}#/lab/${STORY}`)
  await atStep(page, 0)
})

test.each(['intro', 'raft', 'distro', 'gossip', 'paxos', 'zab'])(
  'protocol page of %s shows no markup, and links only to what exists',
  async (group) => {
    const stories: StorySummary[] = JSON.parse(run('list', '-o', 'json'))
    const places = [...stories.map(({ story }) => story), 'compare', 'sandbox'].map((name) => `#/lab/${name}`)
    const page = await open(`${lab.url}#/lab/${stories.find((story) => story.group === group)!.story}?read=page`)
    await page.locator('article').waitFor()
    for (const look of LOOKS) {
      await setLook(tab, look)
      const prose = await page.locator('article > :not(pre)').allInnerTexts()
      expect(prose.join()).not.toMatch(/\]\(|\*\*|`|<!--|&\w+;|\|--/)
      const links = await page.locator('article a').evaluateAll((all) => all.map((link) => link.getAttribute('href')!))
      expect(links).not.toEqual([])
      expect(links.filter((href) => !href.startsWith('https://') && !places.includes(href.split('?')[0]))).toEqual([])
      if (process.env.PICTURES)
        await page.screenshot({ path: join(process.env.PICTURES, `page-${group}-${look.join('-')}.png`) })
      expect(await violations(page)).toEqual([])
    }
  },
)

test('check of the texts finds planted faults', async () => {
  const page = await openStep(1)
  await page.evaluate(() => {
    const [first, second, third] = document.querySelectorAll('.drawing .label')
    second.setAttribute('y', first.getAttribute('y')!)
    third.setAttribute('x', '0')
  })
  expect((await collisions(page)).join()).toMatch(/overlap.*leaves its place/)
})

test('keys step, rewind and play', async () => {
  const page = await openStep(1)
  const panel = () => page.locator('.panel').innerHTML()
  const before = await panel()
  const last = trace.steps.length - 1
  for (const [key, step] of [
    ['End', last],
    ['ArrowLeft', last - 1],
    ['Home', 0],
    ['ArrowRight', 1],
  ] as const) {
    await page.keyboard.press(key)
    await atStep(page, step)
    expect(await clock()).toBeCloseTo(trace.steps[step].at / 1000, 2)
  }
  expect(await panel()).toBe(before)
  expect(page.url()).toContain('step=2')

  await page.emulateMedia({ reducedMotion: 'no-preference' })
  await page.keyboard.press('Space')
  await atStep(page, 3)
  await page.keyboard.press('Space')
  await button('Play').waitFor()

  await page.getByRole('slider').fill('150')
  await atStep(page, 1)
  expect(await clock()).toBeLessThanOrEqual(trace.steps[1].at / 1000 + 0.001)
})

test('free play by keyboard gives a story that the program replays', async () => {
  const page = await openStep(2)
  await button('Act on n2').press('Enter')
  await page.getByRole('dialog').waitFor()
  expect(await violations(page)).toEqual([])
  await page.keyboard.press('Escape')
  // The menu loses its role when it is hidden, but returns the focus only when it is removed.
  await page.locator('.menu[popover]').waitFor({ state: 'detached' })
  await page.keyboard.press('Enter')
  await page.getByRole('dialog').waitFor()
  for (const key of ['ArrowDown', 'ArrowDown']) await page.keyboard.press(key)
  const changed = await answerTo<Trace>(page, 'runs', () => page.keyboard.press('Enter'))
  expect(changed.steps.slice(0, 3)).toEqual(trace.steps.slice(0, 3))
  await page.locator('.script .added', { hasText: '> kill n2' }).waitFor()
  await page.locator('.disc.down', { hasText: 'n2' }).waitFor()

  const [download] = await Promise.all([page.waitForEvent('download'), button('Save').click()])
  const file = join(folder, download.suggestedFilename())
  await download.saveAs(file)
  expect(JSON.parse(run('run', file, '-o', 'json')).events).toEqual(changed.events)

  await button('Undo').click()
  await atStep(page, 2)
  expect(await page.locator('.script li').count()).toBe(trace.steps.length)
  expect(await page.locator('.disc.down').count()).toBe(0)

  const reopened = await answerTo<Trace>(page, 'runs', () => page.locator('.script input').setInputFiles(file))
  expect(reopened.events).toEqual(changed.events)
  await page.locator('.script .input', { hasText: '> kill n2' }).waitFor()
})

test('click on a link cuts it, also on a phone', async () => {
  const page = await openStep(0, 390)
  await page.locator('[data-link="n3 n4"]').click({ force: true })
  await answerTo(page, 'runs', () => button('Cut cut n3 n4').click())
  await page.locator('.script .added', { hasText: '> cut n3 n4' }).waitFor()
  await expect.poll(() => page.locator('.link.cut').count(), POLL).toBe(1)
})

test('slow story, cell, branch and file show that they run, also on a phone', async () => {
  const page = await openStep(0)
  await expectWaiting('The simulator runs the story…', () => page.getByRole('link', { name: 'Introduction' }).click())

  await page.getByRole('link', { name: 'Compare the protocols' }).click()
  await setLook(tab, ['dark', 'zh'])
  await expectWaiting('模拟器正在运行这个故事……', () => page.locator('.matrix a').first().click())

  await setLook(tab, ['light', 'en'])
  await page.setViewportSize({ width: 390, height: 700 })
  await page.goto(`${lab.url}#/lab/${STORY}`)
  await button('Act on n2').click()
  await expectWaiting('Running again from here…', () => button('Kill process kill n2').click())

  const file = { name: 'mine.txt', mimeType: 'text/plain', buffer: Buffer.from(trace.text) }
  await expectWaiting('The simulator runs the story…', () => page.locator('.script input').setInputFiles(file))
})

test('refused line leaves the story as it is', async () => {
  const page = await openStep(2)
  await page.route('**/v1/lab/runs', (route) =>
    route.continue({ postData: route.request().postData()!.replace('kill n2', 'kil n2') }),
  )
  await button('Act on n2').click()
  await button('Kill process kill n2').click()
  expect(await page.getByRole('alert').textContent()).toContain('kil')
  expect(await page.locator('.script li').count()).toBe(trace.steps.length)
})

test('file plays without a server, and shows hostile text and failures', async () => {
  const hostile = '</script><img src=x onerror=alert(1)>'
  const [story, file] = ['hostile.txt', 'hostile.html'].map((name) => join(folder, name))
  writeFileSync(story, trace.text.replace(/^#en .*/gm, `#en ${hostile}`).replace(/^Bob unknown$/m, 'no such output'))
  expect(() => run('run', story, '--html', file)).toThrow(expect.objectContaining({ status: 1 }))
  const page = await open(pathToFileURL(file).href)
  await page.getByRole('heading', { name: hostile }).waitFor()
  await page.keyboard.press('ArrowRight')
  await atStep(page, 1)
  expect(await page.getByRole('alert').textContent()).toContain('no such output')
  expect(await button('Act on n1').count()).toBe(0)
  expect(await violations(page)).toEqual([])
})

test('comparison gives advice, and opens a cell as a story', async () => {
  const page = await open(`${lab.url}#/lab/${STORY}`, WIDTHS[0], 2400)
  await atStep(page, 0)
  const link = page.getByRole('list', { name: 'Start here' }).getByRole('link', { name: 'Compare the protocols' })
  const { faults, protocols } = await answerTo<Comparison>(page, 'comparisons', () => link.click())
  await expect.poll(() => page.locator('.matrix a').count(), POLL).toBe(faults.length * (protocols.length - 1))
  await page.getByLabel('stale-read fallback').check()
  await expect.poll(() => page.locator('.matrix a').count(), POLL).toBe(faults.length * protocols.length)
  for (const [at, answer] of ['No', 'Yes', 'Yes'].entries()) await button(answer).nth(at).click()
  expect(await page.locator('.advice').textContent()).toContain('Distro')
  expect(await page.locator('.matrix thead .advised').textContent()).toContain('Distro')
  expect(await page.getByRole('link', { name: 'Watch it' }).getAttribute('href')).toBe('#/lab/two-plus-one')

  const fault = faults.at(-1)!
  const cell = await answerTo<Trace>(page, 'runs', () =>
    page.locator('.matrix tr').last().getByRole('link').first().click(),
  )
  expect(cell.failures).toEqual([])
  await page.getByRole('heading', { name: cell.title.en }).waitFor()
  await page.getByRole('link', { name: 'Back to the comparison' }).click()
  await page.getByRole('heading', { name: `Measures: ${fault.name.en}` }).waitFor()
  expect(await page.getByLabel('stale-read fallback').isChecked()).toBe(true)

  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 2400 })
    for (const look of LOOKS) {
      await setLook(tab, look)
      expect([...(await violations(page)), ...(await collisions(page))], `${width} ${look}`).toEqual([])
    }
  }
})

test('comparison shows latency, the worst loss, and traffic', async () => {
  const comparison: Comparison = JSON.parse(run('compare', '-o', 'json'))
  comparison.faults[0].runs.raft!.lost = { min: 0, median: 0, max: 9 }
  const page = await open(`${lab.url}#/lab/absent`, WIDTHS[0], 2400)
  await page.route('**/v1/lab/comparisons', (route) => route.fulfill({ json: comparison }))
  await page.goto(`${lab.url}#/lab/compare?fault=none`)
  expect(await page.locator('.latency td').first().textContent()).toMatch(/Raft[\d.]+\sms/)
  expect(await page.locator('.measures .bad').first().textContent()).toBe('9')

  await button('Traffic').click()
  await expect.poll(() => page.locator('figure circle').count(), POLL).toBe(3 * comparison.traffic.length)
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 2400 })
    expect([...(await violations(page)), ...(await collisions(page))], String(width)).toEqual([])
  }
})

test('paxos-duel draws delayed messages, and counts each ballot by itself', async () => {
  const page = await open(`${lab.url}#/lab/paxos-duel`)
  await atStep(page, 0)
  expect(await page.locator('.message .pause').count()).toBeGreaterThan(0)
  expect(await page.locator('.message .cross').count()).toBe(0)
  await page.goto(`${lab.url}#/lab/paxos-duel?step=7`)
  await atStep(page, 6)
  expect(await page.locator('th', { hasText: 'Slot 5' }).locator('.tally').allTextContents()).toEqual([
    'ballot 3: 2 of 3 voters',
    'ballot 4: 1 of 3 voters',
  ])
})

// A debug build needs minutes for these two.
test.runIf(process.env.CI_FULL)('comparison that is not recorded shows its progress', async () => {
  const page = await open(`${lab.url}#/lab/${STORY}`)
  const { failures } = await answerTo<Comparison>(page, 'comparisons', async () => {
    await page.goto(`${lab.url}#/lab/compare?nodes=3`)
    await page.getByText(/Simulating 3 nodes on a LAN: \d+ of \d+ runs/).waitFor()
  })
  expect(failures).toEqual([])
})

test.runIf(process.env.CI_FULL)('file of the comparison contains its cells', async () => {
  const file = join(folder, 'comparison.html')
  run('compare', '--html', file)
  const page = await open(pathToFileURL(file).href)
  await page.locator('.matrix').waitFor()
  const cells = await page
    .locator('.matrix a')
    .evaluateAll((links) => links.map((link) => (link as HTMLAnchorElement).href))
  expect(cells).not.toEqual([])
  for (const cell of cells) {
    await page.goto(cell)
    await atStep(page, 0)
    expect(await page.getByRole('alert').allTextContents(), cell).toEqual([])
    await page.getByRole('link', { name: 'Back to the comparison' }).click()
  }
})

test('animated picture shows each step in turn', async () => {
  execFileSync(process.execPath, ['scripts/pictures.js', STORY, folder])
  const file = join(folder, `${STORY}.svg`)
  expect(readFileSync(file, 'utf8')).not.toMatch(/<script|href=|url\(/)
  tab = await openTab(browser, pathToFileURL(file).href)
  const shown = () => tab.page.locator('.step:visible .caption').allTextContents()
  expect(await tab.page.locator('.step:visible').count(), 'without motion').toBe(1)
  await tab.page.emulateMedia({ reducedMotion: 'no-preference' })
  for (const [step, { say }] of trace.steps.entries()) {
    await tab.page.evaluate(
      (share) => {
        for (const animation of document.getAnimations()) {
          animation.pause()
          animation.currentTime = share * Number(animation.effect!.getTiming().duration)
        }
      },
      (step + 0.5) / trace.steps.length,
    )
    expect((await shown()).join('').replace(/\s/g, '')).toBe(say.en.replace(/[\s`]/g, ''))
    expect(await collisions(tab.page), `step ${step + 1}`).toEqual([])
  }
})
