import type { Comparison, Progress, Run, Setup, StorySummary, Trace } from './trace'

export interface Contents {
  stories: StorySummary[]
  hasComparison: boolean
  /** Whether the console has other pages. */
  hasConsole: boolean
  /** Address of the manual's site, if the lab is a part of it. */
  manual?: string
}

/** Origin of the traces: the server, or the data in `standalone.html`. */
export interface Source {
  contents(): Promise<Contents>
  story(name: string): Promise<Trace>
  comparison(setup: Setup): Promise<Comparison>
  progress?(): Promise<Progress | null>
  cell(run: Run): Promise<Trace>
  /** Plays the text of a story. Only a server can run stories. */
  open?(story: string, text: string): Promise<Trace>
  /** Keeps the story up to `at`, and adds a line. */
  branch?(trace: Trace, at: number, line: string): Promise<Trace>
}

/** A failure of a source, in words for the user. */
export class SourceError extends Error {
  constructor(
    what: string,
    readonly details: string[] = [],
  ) {
    super(what)
  }
}
