import { problemOf } from './client'
import { LastRead } from './last_read'
import { session } from './session.svelte'
import type { Problem } from './types'

/** For data whose changes the stream of the page does not report. */
export const ALWAYS = { isReported: false }

/**
 * Data for a component. It is read when the component starts, when a value that `read` uses changes, and after changes on the
 * server, at most `every` so many milliseconds. Old data stays until new data has arrived.
 */
export class Loader<T> {
  data = $state.raw<T>()
  problem = $state.raw<Problem>()
  #reloads = $state(0)

  constructor(
    read: (signal: AbortSignal) => Promise<T> | undefined,
    every?: number,
    { isReported } = { isReported: true },
  ) {
    $effect(() => {
      void this.#reloads
      void session.login
      const abort = new AbortController()
      let timer: ReturnType<typeof setTimeout> | undefined
      let isLoaded = false
      const lastRead = new LastRead()
      const run = async () => {
        if (isLoaded && (document.hidden || (isReported && lastRead.isCurrent))) return schedule()
        lastRead.begin()
        try {
          const reading = read(abort.signal)
          if (!reading) return
          const data = await reading
          if (abort.signal.aborted) return
          this.data = data
          this.problem = undefined
          isLoaded = true
        } catch (error) {
          if (abort.signal.aborted) return
          lastRead.fail()
          this.problem = problemOf(error)
        }
        schedule()
      }
      const schedule = () => {
        if (every !== undefined && !abort.signal.aborted) timer = setTimeout(run, every)
      }
      void run()
      return () => {
        abort.abort()
        clearTimeout(timer)
      }
    })
  }

  reload = () => {
    this.#reloads++
  }
}
