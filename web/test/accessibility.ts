// Checks that a page is accessible, and that nothing is wider than its place.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

/** Prepares a page for `violations`. The content security policy refuses an element with a foreign script. */
export const withAxe = (page: Page) => page.evaluate(AXE)

interface Axe {
  run(context: Document, options: object): Promise<{ violations: { id: string; nodes: { html: string }[] }[] }>
}

export async function violations(page: Page): Promise<string[]> {
  const found = await page.evaluate(async () => {
    const { axe } = globalThis as unknown as { axe: Axe }
    const { violations } = await axe.run(document, { preload: false })
    return violations.map(
      ({ id, nodes }) =>
        `${id}: ${nodes
          .slice(0, 3)
          .map(({ html }) => html.slice(0, 160))
          .join(' | ')}`,
    )
  })
  const wide = await page.evaluate(() =>
    // A slider is wider, so that the middle of its handle reaches both ends.
    [...document.querySelectorAll('body :not(.ribbon-lines, .timeline)')]
      // Texts of drawings have no place of their own, and are measured with rounded numbers.
      .filter((place) => place instanceof HTMLElement)
      .filter(
        (place) =>
          place.clientWidth > 0 &&
          place.scrollWidth > place.clientWidth + 1 &&
          getComputedStyle(place).overflowX === 'visible',
      )
      .map((place) => `wider than its place: ${place.outerHTML.slice(0, 160)}`),
  )
  return [...found, ...wide]
}
