// Takes the screenshots of the READMEs and the manual from `trine dev --demo`, in both languages.
// Needs Chromium (or its path in CHROMIUM), a Chinese font, and the default ports of `trine dev`.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { launchBrowser, trine, withDemo } from './demo.js'

const CONSOLE = 'http://127.0.0.1:8848'
const FOLDER = '../docs/img/console'
const LANGUAGES = [
  ['en-GB', '.png'],
  ['zh-CN', '.zh.png'],
]
/** Time for a page to load its data, and for the cluster to react to its start or to a fault. */
const PAGE_SETTLE_MS = 3_000
const CLUSTER_SETTLE_MS = 15_000
/** Time until the charts of the overview have three complete minutes. */
const CHARTS_MS = 210_000
/** Time until an instance without heartbeats is removed. */
const EXPIRY_MS = 35_000

const browser = await launchBrowser()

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

const openInstance = (page) => page.getByRole('button', { name: '192.0.2.21:8080' }).click()

async function drain(page) {
  const name = /^(Drain|排空)$/
  // The picture in the other language leaves it drained.
  trine('instance enable orders 192.0.2.21:8080')
  await openInstance(page)
  await page.getByRole('button', { name }).click()
  await page.getByRole('dialog').getByRole('button', { name }).click()
  await page.getByText(/8080 (can be stopped|可以安全停止)/).waitFor({ timeout: 60_000 })
}

try {
  await withDemo([], async () => {
    await sleep(CLUSTER_SETTLE_MS + CHARTS_MS)
    await capture('overview', '')
    await capture('service', 'service/DEFAULT_GROUP/orders', openInstance)
    await capture('config', 'config/DEFAULT_GROUP/orders.yaml', (page) =>
      page.locator('.cm-content').fill('timeout: 5s\nretries: 2\npage-size: 50'),
    )
    await capture('drain', 'service/DEFAULT_GROUP/orders', drain)
    trine('instance put coupons 192.0.2.53:8080 --once')
    await sleep(EXPIRY_MS)
    await capture('explain', 'explain/instance/DEFAULT_GROUP/coupons/192.0.2.53:8080')
  })
  await withDemo(['--cache-cluster=auto'], async () => {
    await sleep(CLUSTER_SETTLE_MS)
    await capture('cache', 'cache')
    trine('lab split n3')
    await sleep(CLUSTER_SETTLE_MS)
    await capture('cluster', 'cluster')
  })
} finally {
  await browser.close()
}
