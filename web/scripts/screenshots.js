// Takes the screenshots of the manual's console tour from `trine dev --demo`, in both languages.
// Needs Chromium (or its path in CHROMIUM), a Chinese font, and the default ports of `trine dev`.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { chromium } from 'playwright-core'

const CONSOLE = 'http://127.0.0.1:8848'
const FOLDER = '../docs/img/console'
const LANGUAGES = [
  ['en-GB', '.png'],
  ['zh-CN', '.zh.png'],
]
/** Time for a page to load its data, and for the cluster to react to its start or to a fault. */
const PAGE_SETTLE_MS = 3_000
const CLUSTER_SETTLE_MS = 15_000

const binary = process.env.TRINE_BIN ?? join(process.env.CARGO_TARGET_DIR ?? '../target', 'debug/trine')
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' })
const dev = spawn(binary, ['dev', '--demo', '--cache-cluster=auto', '-o', 'json'], {
  stdio: ['ignore', 'pipe', 'ignore'],
})
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

async function capture(name, route, prepare) {
  for (const [locale, ending] of LANGUAGES) {
    const page = await browser.newPage({ viewport: { width: 1366, height: 768 }, reducedMotion: 'reduce', locale })
    await page.goto(`${CONSOLE}/#/${route}`)
    await page.getByRole('heading').first().waitFor()
    await prepare?.(page)
    await sleep(PAGE_SETTLE_MS)
    await page.screenshot({ path: join(FOLDER, name + ending) })
    await page.close()
  }
}

try {
  await once(dev.stdout, 'data', { signal: AbortSignal.timeout(60_000) })
  await sleep(CLUSTER_SETTLE_MS)
  await capture('overview', '')
  await capture('service', 'service/DEFAULT_GROUP/orders', (page) =>
    page
      .getByRole('button', { name: /\.\d+:\d+$/ })
      .first()
      .click(),
  )
  await capture('config', 'config/DEFAULT_GROUP/orders.yaml', (page) =>
    page.locator('.cm-content').fill('timeout: 5s\nretries: 2\npage-size: 50'),
  )
  await capture('cache', 'cache')
  execFileSync(binary, ['--server', CONSOLE, 'lab', 'split', 'n3'])
  await sleep(CLUSTER_SETTLE_MS)
  await capture('cluster', 'cluster')
} finally {
  dev.kill('SIGKILL')
  await browser.close()
}
