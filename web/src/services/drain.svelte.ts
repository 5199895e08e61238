// A drain that this page has started: which subscribers have confirmed the list without the instance.

import { path, RequestError, send, unreachable } from '../api/client'
import { readEvents } from '../api/events'
import type { DrainingSubscriber, DrainResult, Instance, Problem, Service, Settling } from '../api/types'

export class Drain {
  subscribers = $state.raw(new Map<string, DrainingSubscriber>())
  until = $state('')
  result = $state.raw<DrainResult>()
  problem = $state.raw<Problem>()
  /** Whether the instance has been enabled since. Its subscribers may then have it again, even if it is disabled now. */
  isWithdrawn = $state(false)
  #wasDisabled = false
  #abort = new AbortController()

  constructor(
    /** Time to wait after the last confirmation, because callers may cache the list. */
    readonly settleMs: number,
    /** Whether no other instance takes traffic. */
    readonly isLast: boolean,
  ) {}

  async run({ namespace, group, name }: Service, { ip, port, cluster }: Instance) {
    const { signal } = this.#abort
    const route = path`v1/services/${name}/instances/${`${ip}:${port}`}/drain`
    try {
      const response = await send('POST', route, {
        query: { namespace, group, cluster },
        body: { settle_ms: this.settleMs, last: this.isLast },
        condition: { unconditional: 'It only disables the instance, and can be repeated' },
        signal,
        isLong: true,
      })
      await readEvents(response, ({ name, data }) => this.#receive(name, JSON.parse(data)))
    } catch (error) {
      if (error instanceof RequestError) this.problem = error.problem
    }
    // A stream that breaks or falls silent has no verdict.
    if (!signal.aborted && !this.result) this.problem ??= unreachable(`POST /${route}`, '').problem
  }

  /** Takes each new state of the instance. The first ones can be older than the drain. */
  observe({ enabled }: Instance) {
    if (!enabled) this.#wasDisabled = true
    else if (this.#wasDisabled || this.result) {
      this.isWithdrawn = true
      this.stop()
    }
  }

  /** Stops waiting. The instance stays disabled. */
  stop() {
    this.#abort.abort()
  }

  #receive(name: string, data: unknown) {
    if (name === 'subscriber') {
      const subscriber = data as DrainingSubscriber
      const newest = new Map(this.subscribers).set(subscriber.connection, subscriber)
      if (subscriber.state === 'reconnected') newest.delete(subscriber.connection)
      this.subscribers = newest
    } else if (name === 'settling') this.until = (data as Settling).until
    else if (name === 'done') this.result = data as DrainResult
    else if (name === 'end') this.problem = data as Problem
  }
}

/** The drains of a service's page, by the key of their instance. They outlive its tabs and rows. */
export type Drains = Map<string, Drain>
