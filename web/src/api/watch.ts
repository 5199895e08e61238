// Watches the subject of a page: a service or a config.

import { answering } from './answering.svelte'
import { get, problemOf, type Query } from './client'
import { live, type Follower } from './live.svelte'

/** Interval of reads from another node than the one that served the page. Only that one has a stream. */
const INTERVAL_MS = 3000

/** `topic` is its name in the stream; `path` and `query` read it. Returns a function that ends the watch. */
export function watch<T>(topic: string, path: string, query: Query, follower: Follower<T>): () => void {
  // Spaces separate the topics of a stream, so it would report on another name.
  if (answering.node === undefined && !/\s/.test(topic)) return live.follow(topic, follower)
  const { receive, report } = follower
  const abort = new AbortController()
  const { signal } = abort
  const run = async () => {
    while (!signal.aborted) {
      try {
        receive(await get<T>(path, query, signal))
        report()
      } catch (error) {
        if (signal.aborted) return
        const problem = problemOf(error)
        if (problem.status === 404) receive(undefined)
        else report(problem)
      }
      await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS))
    }
  }
  void run()
  return () => abort.abort()
}
