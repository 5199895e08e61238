import { chromium } from 'playwright-core'

export const launch = () => chromium.launch({ executablePath: process.env.CHROMIUM })

/** A page without cookies that reaches only loopback. The provider's pages would load fonts from the internet. */
export async function newPage(browser) {
  const page = await browser.newPage({ ignoreHTTPSErrors: true, locale: 'en-US' })
  await page.route((url) => !url.hostname.startsWith('127.'), (route) => route.abort())
  return page
}

/** Waits until the console has logged in. Returns its user and token. */
export async function consoleLogin(page) {
  await page.waitForSelector('main#main')
  return page.evaluate(() => JSON.parse(sessionStorage.getItem('trine.login')))
}
