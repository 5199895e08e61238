// The widths, themes and languages of the tests, and a check of the places of texts.

import type { Page } from 'playwright-core'
import type { Tab } from './browser'

export const WIDTHS = [1280, 390]
export const LAPTOP = { width: 1366, height: 768 }
const ALL_LOOKS = [
  ['light', 'en'],
  ['dark', 'zh'],
  ['dark', 'en'],
  ['light', 'zh'],
]
export const LOOKS = process.env.CI_FULL ? ALL_LOOKS : ALL_LOOKS.slice(0, 2)

export async function setLook({ page }: Tab, [theme, language]: string[]) {
  await page.evaluate(
    ([theme, language]) => {
      const root = document.documentElement
      const buttons = document.querySelectorAll<HTMLElement>('.me button')
      if (root.dataset.theme !== theme) buttons[1].click()
      if (!root.lang.startsWith(language)) buttons[0].click()
    },
    [theme, language],
  )
  await page.locator(`html[data-theme=${theme}]:lang(${language})`).waitFor({ state: 'attached' })
}

/** The selected elements that reach below the edge of the page or of the menu. */
export const cutOff = (page: Page, selector: string): Promise<string[]> =>
  page.locator(selector).evaluateAll((elements) =>
    elements.flatMap((element) => {
      const edge = element.closest('#page, nav')!.getBoundingClientRect().bottom
      const hidden = Math.round(element.getBoundingClientRect().bottom - edge)
      return hidden > 0 ? [`${hidden} px are cut off: ${element.textContent.slice(0, 30)}`] : []
    }),
  )

/** Texts that overlap, and texts of drawings that leave their drawing or card. */
export function collisions(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const shared = (a: DOMRect, b: DOMRect) => {
      const [left, top] = [Math.max(a.left, b.left), Math.max(a.top, b.top)]
      return new DOMRect(
        left,
        top,
        Math.max(0, Math.min(a.right, b.right) - left),
        Math.max(0, Math.min(a.bottom, b.bottom) - top),
      )
    }
    const found: string[] = []
    const texts: { text: string; box: DOMRect }[] = []
    const walker = document.createTreeWalker(document.documentElement, NodeFilter.SHOW_TEXT)
    for (let node; (node = walker.nextNode());) {
      const [text, parent] = [node.textContent!.trim(), node.parentElement!]
      if (!text || parent.closest('.unseen, .skip') || !parent.checkVisibility({ visibilityProperty: true })) continue
      const range = document.createRange()
      range.selectNode(node)
      // A text that ends in an ellipsis has two boxes on one line: the whole, and the part that is shown.
      const others = texts.slice()
      for (const { x, y, width, height } of range.getClientRects()) {
        // The box of a line is higher than its letters.
        let box = new DOMRect(x, y + height / 6, width, (height * 2) / 3)
        const place = (
          parent.closest('.client')?.querySelector('rect') ?? parent.closest('svg.drawing, figure svg')
        )?.getBoundingClientRect()
        if (place && (shared(box, place).width < box.width - 1 || shared(box, place).height < box.height - 1))
          found.push(`leaves its place: ${text}`)
        for (let outer: Element | null = parent; outer; outer = outer.parentElement) {
          if (getComputedStyle(outer).overflowX !== 'visible') box = shared(box, outer.getBoundingClientRect())
        }
        for (const other of others)
          if (shared(box, other.box).width > 1 && shared(box, other.box).height > 1)
            found.push(`overlap: ${other.text} | ${text}`)
        texts.push({ text, box })
      }
    }
    return texts.length > 0 ? found : ['no text is visible']
  })
}
