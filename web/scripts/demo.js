// What the scripts that take pictures of `trine dev --demo` have in common.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { chromium } from 'playwright-core'

const binary = process.env.TRINE_BIN ?? join(process.env.CARGO_TARGET_DIR ?? '../target', 'debug/trine')

export const launchBrowser = () => chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' })

export const trine = (line) => execFileSync(binary, ['--server', 'http://127.0.0.1:8848', ...line.split(' ')])

/** Starts the demo on its default ports, and ends it when `use` has finished. */
export async function withDemo(options, use) {
  const dev = spawn(binary, ['dev', '--demo', ...options, '-o', 'json'], { stdio: ['ignore', 'pipe', 'ignore'] })
  const exited = once(dev, 'exit')
  try {
    await once(dev.stdout, 'data', { signal: AbortSignal.timeout(60_000) })
    return await use()
  } finally {
    dev.kill('SIGKILL')
    await exited
  }
}
