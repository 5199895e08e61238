import { accessSync, constants, readFileSync } from 'node:fs'
import { delimiter, extname, join } from 'node:path'
import { type Browser, type Page, chromium } from 'playwright-core'
import { PASSWORD } from './cluster'
import { address } from './network'
import type { Place } from './subjects'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome']

function executable(): string {
  const candidates = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => NAMES.map((name) => join(folder, name)))
  const isExecutable = (path: string) => {
    try {
      accessSync(path, constants.X_OK)
      return true
    } catch {
      return false
    }
  }
  const found = candidates.find(isExecutable)
  if (!found) throw new Error(`none of ${NAMES.join(', ')} is on PATH`)
  return found
}

/** Otherwise a page from `DIST` may not send requests to the server's private address. */
const ADDRESS_SPACE = `--ip-address-space-overrides=${[0, 1].map((node) => `${address(node)}:8848=public`)}`

export const launch = (): Promise<Browser> => chromium.launch({ executablePath: executable(), args: [ADDRESS_SPACE] })

export interface Tab {
  page: Page
  /** Errors in the browser's console, dialogs, and requests to other servers. */
  faults: string[]
}

/** Opens the console in a new browser profile. */
export async function openTab(browser: Browser, url: string, width = 1280, height = 800): Promise<Tab> {
  const page = await browser.newPage({ viewport: { width, height }, reducedMotion: 'reduce', locale: 'en-GB' })
  page.setDefaultTimeout(60_000)
  const faults: string[] = []
  page.on('pageerror', (error) => faults.push(String(error.stack)))
  page.on('console', (message) => {
    // The browser reports each response with an error status, also expected ones.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) faults.push(message.text())
  })
  page.on('dialog', (dialog) => {
    faults.push(`dialog: ${dialog.message()}`)
    void dialog.dismiss()
  })
  page.on('request', (request) => {
    const target = request.url()
    if (new URL(target).origin !== new URL(url).origin && !/^(data|blob):/.test(target))
      faults.push(`foreign request: ${target}`)
  })
  if (process.env.DIST && url.startsWith('http')) await serveFrom(process.env.DIST, page, url)
  await page.goto(url)
  return { page, faults }
}

const MEDIA_TYPES: Record<string, string> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' }

/** Serves the console from a folder, with the content security policy of the server. */
async function serveFrom(folder: string, page: Page, url: string) {
  const POLICY = 'content-security-policy'
  const policy = (await page.request.get(url)).headers()[POLICY]
  const isFile = ({ pathname }: URL) => pathname === '/' || pathname.startsWith('/assets/')
  await page.route(isFile, (route) => {
    const { pathname } = new URL(route.request().url())
    const name = pathname === '/' ? '/index.html' : pathname
    return route.fulfill({
      body: readFileSync(join(folder, name)),
      headers: { [POLICY]: policy, 'content-type': MEDIA_TYPES[extname(name)] },
    })
  })
}

export async function logIn({ page }: Tab, user = 'nacos') {
  await page.getByLabel('User', { exact: true }).fill(user)
  await page.getByLabel('Password').fill(PASSWORD)
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByRole('navigation').first().waitFor()
}

/** Opens a page and presses the named buttons and tabs, one after the other. */
export async function openPlace({ page }: Tab, [hash, ...pressed]: Place) {
  // Only another page closes what is open.
  await page.evaluate(() => (location.hash = '/-'))
  await page.getByRole('button', { name: 'Search' }).or(page.locator('.dock')).first().waitFor()
  await page.evaluate((hash) => (location.hash = hash), hash)
  await page.waitForFunction(
    () => document.querySelector('#page')?.childElementCount && !document.querySelector('.skeleton'),
  )
  for (const name of pressed) {
    await page.getByRole('button', { name }).or(page.getByRole('tab', { name })).first().click()
  }
}

/** Stores a picture of the page, if `PICTURES` names a folder. */
export async function picture({ page }: Tab, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) })
}
