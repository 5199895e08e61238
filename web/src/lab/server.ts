import { problemOf, send } from '../api/client'
import { t as consoleText } from '../lib/text'
import { type Source, SourceError } from './source'
import { t } from './text'
import type { Comparison, Progress, StorySummary } from './trace'

export async function request<T>(path: string, body?: object, signal?: AbortSignal): Promise<T> {
  try {
    // A comparison can take minutes.
    const response = await send(body ? 'POST' : 'GET', `v1/lab/${path}`, { body, signal, isLong: true })
    return (await response.json()) as T
  } catch (error) {
    const { status, code, what, where, why, next } = problemOf(error)
    if (code === 'unreachable') throw new SourceError(consoleText('error.unreachable'), [where])
    if (status === 404 && path === 'stories') throw new SourceError(t('error.no_lab'), [t('error.no_lab_next')])
    throw new SourceError(what, [where, why, next].filter(Boolean))
  }
}

/** `trine lab serve` has no node. */
const hasNode = () =>
  send('GET', 'v1/me').then(
    () => true,
    (error) => problemOf(error).status !== 404,
  )

/** Kept, because the user returns to the comparison after each of its cells. */
const comparisons = new Map<string, Comparison>()

export const server: Source = {
  async contents() {
    const [{ stories }, hasConsole] = await Promise.all([request<{ stories: StorySummary[] }>('stories'), hasNode()])
    return { stories, hasComparison: true, hasConsole }
  },
  story: (story) => request('runs', { story }),
  async comparison(setup) {
    const key = JSON.stringify(setup)
    const comparison = comparisons.get(key) ?? (await request<Comparison>('comparisons', setup))
    comparisons.set(key, comparison)
    return comparison
  },
  progress: async () => (await request<{ running: Progress | null }>('comparisons')).running,
  cell: ({ story, text }) => request('runs', { story, text }),
  open: (story, text) => request('runs', { story, text }),
  branch: ({ story, text, seed }, at, line) => request('runs', { story, text, seed, then: { at, line } }),
}
