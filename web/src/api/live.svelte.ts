// The event stream of this page: `GET /v1/events`. Over HTTP/1.1, browsers open six connections to a server, for all tabs
// together. So each visible tab has one stream, and a hidden tab has none.

import { untrack } from 'svelte'
import { RequestError, send } from './client'
import { readEvents, type ServerEvent } from './events'
import { session } from './session.svelte'
import type { Agreement, Namespace, Perspectives, Problem, Status } from './types'

/** What the frame of every page shows, and when lists change. */
const TOPICS = ['status', 'agreement', 'perspectives', 'namespaces', 'services']
const RETRY_MAX_S = 30

export interface Follower<T> {
  /** Called with each new state; `undefined` if the subject does not exist. */
  receive: (state: T | undefined) => void
  /** Called with the problem if the subject cannot be read, and without one when it can be. */
  report: (problem?: Problem) => void
}

class Live {
  status = $state.raw<Status>()
  agreement = $state.raw<Agreement>()
  perspectives = $state.raw<Perspectives>()
  namespaces = $state.raw<Namespace[]>([])
  /** Reason why the stream cannot be opened. */
  problem = $state.raw<Problem>()
  /** Time since which there is no stream. */
  lostAt = $state<number>()
  /** Number of reported changes, for `LastRead`. */
  changes = 0
  /** The subject of the page, by its topic. */
  #followers = $state.raw(new Map<string, Follower<unknown>>())
  #isVisible = $state(true)
  /** Topics for which the page shows a state or a refusal. */
  #answered = new Set<string>()

  /** Starts to read. Must be called while a component starts. */
  start() {
    $effect(() => {
      const update = () => (this.#isVisible = !document.hidden)
      update()
      document.addEventListener('visibilitychange', update)
      return () => document.removeEventListener('visibilitychange', update)
    })
    $effect(() => {
      void session.login
      const topics = [...this.#followers.keys()]
      if (!this.#isVisible) return
      const abort = new AbortController()
      void this.#run(topics, abort.signal)
      return () => abort.abort()
    })
  }

  /** Follows a further topic. Returns a function that ends this. */
  follow<T>(topic: string, follower: Follower<T>): () => void {
    const change = (edit: (followers: Map<string, Follower<unknown>>) => void) =>
      untrack(() => {
        const followers = new Map(this.#followers)
        edit(followers)
        this.#followers = followers
      })
    this.#answered.delete(topic)
    change((followers) => followers.set(topic, follower as Follower<unknown>))
    return () =>
      change((followers) => {
        // Another page may already follow the topic.
        if (followers.get(topic) === follower) followers.delete(topic)
      })
  }

  async #run(subjects: string[], signal: AbortSignal) {
    for (let retry_s = 1; ; retry_s = Math.min(RETRY_MAX_S, retry_s * 2)) {
      try {
        const query = { topics: [...TOPICS, ...subjects].join(' ') }
        // With any id, a node that may be behind sends no older state. A new page needs one even from such a node.
        const isResumed = ['namespaces', ...subjects].every((topic) => this.#answered.has(topic))
        const headers = isResumed ? { 'last-event-id': '0' } : undefined
        const response = await send('GET', 'v1/events', { query, headers, signal, isLong: true })
        this.lostAt = undefined
        this.problem = undefined
        retry_s = 1
        await readEvents(response, this.#receive)
      } catch (error) {
        if (signal.aborted) return
        this.problem = error instanceof RequestError ? error.problem : undefined
        // A new login opens the stream again.
        if (this.problem?.status === 401) return
        if (this.problem?.status === 400 && subjects.length > 0) {
          // The address of the page contains an invalid name. The frame works without it.
          for (const subject of subjects) this.#followers.get(subject)?.report(this.problem)
          subjects = []
          continue
        }
      }
      if (signal.aborted) return
      this.lostAt ??= Date.now()
      // At random, so that not all pages return at once after a restart.
      await new Promise((resolve) => setTimeout(resolve, retry_s * 1000 * Math.random()))
      if (signal.aborted) return
    }
  }

  #receive = ({ name, data }: ServerEvent) => {
    const state = JSON.parse(data)
    if (name === 'status' || name === 'services') this.changes++
    this.#answered.add(name === 'refused' ? state.topic : name)
    if (name === 'status') this.status = state
    else if (name === 'agreement') this.agreement = state
    else if (name === 'perspectives') this.perspectives = state
    else if (name === 'namespaces') this.namespaces = state
    else if (name === 'service') this.#pass(`service:${state.namespace}/${state.group}/${state.name}`, state)
    else if (name === 'config') this.#pass(`config:${state.namespace}/${state.group}/${state.data_id}`, state)
    else if (name === 'absent') this.#pass(`config:${state.namespace}/${state.group}/${state.data_id}`)
    else if (name === 'refused') this.#followers.get(state.topic)?.report(state.problem)
    else if (name === 'end') {
      if (state.status === 401) session.end()
      throw new RequestError(state)
    }
  }

  #pass(topic: string, state?: unknown) {
    this.#answered.add(topic)
    const follower = this.#followers.get(topic)
    follower?.receive(state)
    follower?.report()
  }
}

export const live = new Live()
