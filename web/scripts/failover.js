// Records the moving picture of the READMEs from `trine dev --demo`, in both languages: the console and three
// clients, while the node with the Raft leader and the cache's primary is killed. Fails unless all clients go on.
// Needs what screenshots.js needs, and `img2webp` from libwebp.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { launchBrowser, withDemo } from './demo.js'
import { drawFrame, FRAME } from './failover/frame.js'
import { record } from './failover/record.js'

const FILES = { 'en-GB': '../docs/img/failover.webp', 'zh-CN': '../docs/img/failover.zh.webp' }
const FRAME_MS = 200
/** The first frame already has some writes, because it is all that a viewer without animations shows. */
const FIRST_FRAME_AT_MS = 1_000
/** Time to read the result before the picture repeats. */
const LAST_FRAME_MS = 4_000

/** Frames are drawn after the recording, so that drawing does not slow down the cluster. */
async function render(recording, locale, folder) {
  const page = await browser.newPage({ viewport: FRAME, deviceScaleFactor: 2 })
  const frames = []
  for (let now = FIRST_FRAME_AT_MS; now <= recording.duration; now += FRAME_MS) {
    const path = join(folder, `${now}.png`)
    await page.setContent(drawFrame(recording, locale, now))
    await page.screenshot({ path })
    frames.push('-d', String(now < recording.duration ? FRAME_MS : LAST_FRAME_MS), path)
  }
  await page.close()
  execFileSync('img2webp', ['-kmax', '0', ...frames, '-o', FILES[locale]], { stdio: 'inherit' })
}

const browser = await launchBrowser()
const folder = mkdtempSync(join(tmpdir(), 'failover-'))
try {
  const recording = await withDemo([], () => record(browser, Object.keys(FILES)))
  for (const locale of Object.keys(FILES)) await render(recording, locale, folder)
} finally {
  rmSync(folder, { recursive: true })
  await browser.close()
}
