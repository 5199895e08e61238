// Names that would be markup, an address or a command if a page did not treat them as text.

import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab } from './browser'
import { Cluster } from './cluster'
import { createSubjects, places } from './subjects'

/** Name of the subjects on the server, which refuses hostile ones. Only the browser sees the other name. */
const PLAIN = 'plain-name'
const HOSTILE = `"><img src=x onerror=alert(1)>'$(id)%41%/{\u202eرقم ${'long'.repeat(40)}`

let cluster: Cluster
let browser: Browser
let revision: number

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  revision = await createSubjects(cluster, PLAIN)
})
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

/** Replaces names in all requests and responses of a page. */
function exchangeNames([plain, hostile]: string[]) {
  const { fetch } = globalThis
  const escaped = JSON.stringify(hostile).slice(1, -1)
  const restore = (text: string) => text.replaceAll(hostile, plain)
  globalThis.fetch = async (input, options) => {
    const url = new URL(String(input))
    url.pathname = url.pathname
      .split('/')
      .map((part) => encodeURIComponent(restore(decodeURIComponent(part))))
      .join('/')
    url.search = String(new URLSearchParams([...url.searchParams].map(([name, value]) => [name, restore(value)])))
    const body = typeof options?.body === 'string' ? options.body.replaceAll(escaped, plain) : options?.body
    const response = await fetch(url, { ...options, body })
    const exchange = new TransformStream<string, string>({
      transform: (text, controller) => controller.enqueue(text.replaceAll(plain, escaped)),
    })
    const text = response.body
      ?.pipeThrough(new TextDecoderStream())
      .pipeThrough(exchange)
      .pipeThrough(new TextEncoderStream())
    return new Response(text, response)
  }
}

test('hostile names create no element', async () => {
  const tab = await openTab(browser, cluster.url)
  const { page } = tab
  await page.addInitScript(exchangeNames, [PLAIN, HOSTILE])
  await page.reload()
  await logIn(tab)
  // The editor puts empty images around the mark of an invisible character.
  const elements = page.locator('img:not(.cm-widgetBuffer), [onerror]')
  for (const place of places(HOSTILE, revision)) {
    await openPlace(tab, place)
    expect(await elements.count(), place.join(' ')).toBe(0)
  }
  // The last page shows the name, so the server's responses contained it.
  await page.getByText(HOSTILE).first().waitFor({ state: 'attached' })
  expect(tab.faults).toEqual([])
  // As markup, the name would have been found.
  await page.evaluate((name) => document.body.insertAdjacentHTML('beforeend', name), HOSTILE)
  expect(await elements.count()).toBe(1)
  await page.close()
})
