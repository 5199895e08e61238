// Entry of `standalone.html`, which contains its traces. `#/lab?lang=zh` chooses the language.

import { mount } from 'svelte'
import '../styles/tokens.css'
import '../styles/base.css'
import { preferences } from '../lib/preferences.svelte'
import { router } from '../lib/router.svelte'
import Standalone from './components/Standalone.svelte'
import { type Source, SourceError } from './source'
import { t } from './text'
import type { Comparison, StorySummary, Trace } from './trace'

interface Data {
  traces: Trace[]
  comparison: Comparison | null
  /** Only on the manual's site, where each trace is a file `NAME.json` beside the page. */
  stories?: StorySummary[]
  manual?: string
}

const { traces, comparison, stories, manual } = JSON.parse(document.getElementById('lab-data')!.textContent) as Data
const cells = new Set(comparison?.faults.flatMap(({ runs }) => Object.values(runs).map((run) => run?.story)))

async function present<T>(value: T | null | undefined, name: string): Promise<T> {
  if (!value) throw new SourceError(t('error.absent', { name }))
  return value
}

async function download(name: string): Promise<Trace | undefined> {
  const response = await fetch(`${encodeURIComponent(name)}.json`)
  return response.ok ? response.json() : undefined
}

const story = async (name: string) =>
  present(stories ? await download(name) : traces.find((trace) => trace.story === name), name)

const source: Source = {
  contents: async () => ({
    stories: stories ?? traces.filter((trace) => !cells.has(trace.story)),
    hasComparison: Boolean(comparison),
    hasConsole: false,
    manual,
  }),
  story,
  comparison: () => present(comparison, t('compare.name')),
  cell: (run) => story(run.story),
}

const language = router.route.query.get('lang')
if (language === 'en' || language === 'zh') preferences.language = language
mount(Standalone, { target: document.body, props: { source } })
