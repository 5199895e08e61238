// Links and headings of the manual's protocol pages, which the lab shows without the rest of the manual.

import { COMPARE, SANDBOX, storyLink } from './links'
import type { Contents } from './source'

const STORIES = 'crates/lab/lab/stories'
const COMPARISON = 'crates/lab/lab/comparison.json'
const MANUAL_PAGE = /^docs\/(.+)\.md$/
const PROTOCOL_PAGE = /^docs\/(?:zh\/)?protocols\/(\w+)\.md$/

/** What this lab can show. A standalone file may have only one story. */
export interface Reach extends Pick<Contents, 'stories' | 'hasComparison' | 'manual'> {
  hasSandbox: boolean
}

export type Target =
  | { kind: 'lab' | 'web'; href: string }
  /** A file of the repository that the lab does not have. */
  | { kind: 'file'; path: string }

/** The anchor of a heading, as on GitHub. */
export const slug = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')

/** Target of a link in the page at the path `from`. */
export function targetOf(href: string, from: string, reach: Reach): Target {
  if (href.startsWith('https://')) return { kind: 'web', href }
  const url = new URL(href, `file:///${from}`)
  const path = url.pathname.slice(1)
  const inLab = labLink(path, url.hash.slice(1), reach)
  if (inLab) return { kind: 'lab', href: inLab }
  const page = MANUAL_PAGE.exec(path)?.[1].replace(/\bREADME$/, 'index')
  return reach.manual && page ? { kind: 'web', href: `${reach.manual}${page}.html${url.hash}` } : { kind: 'file', path }
}

function labLink(path: string, anchor: string, { stories, hasComparison, hasSandbox }: Reach): string | undefined {
  const page = PROTOCOL_PAGE.exec(path)?.[1]
  if (path === COMPARISON || page === 'comparison') return hasComparison ? storyLink(COMPARE) : undefined
  if (page === 'sandbox') return hasSandbox ? storyLink(SANDBOX) : undefined
  if (page) {
    // A page comes with the stories of the group that has its name.
    const first = stories.find(({ group }) => group === page)
    return first && `${storyLink(first.story)}?read=page${anchor && `&section=${anchor}`}`
  }
  const linked = stories.find(({ story }) => path === STORIES || path === `${STORIES}/${story}.txt`)
  return linked && storyLink(linked.story)
}
