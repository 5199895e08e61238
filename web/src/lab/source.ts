import type { Comparison, Run, Setup, StorySummary, Trace } from './trace'

export interface Contents {
  stories: StorySummary[]
  hasComparison: boolean
  /** Whether the console has other pages. */
  hasConsole: boolean
}

/** Origin of the traces: the server, or the data in `standalone.html`. */
export interface Source {
  contents(): Promise<Contents>
  story(name: string): Promise<Trace>
  comparison(setup: Setup): Promise<Comparison>
  cell(run: Run): Promise<Trace>
  /** Keeps the story up to `at`, and adds a line. Only a server can run stories. */
  branch?(trace: Trace, at: number, line: string): Promise<Trace>
}

/** A failure of a source, in words for the user. */
export class SourceError extends Error {
  constructor(what: string, readonly details: string[] = []) {
    super(what)
  }
}
