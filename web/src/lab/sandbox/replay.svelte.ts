// The clock of the sandbox. The server replays the session a little beyond the present, and again after each action.

import { router } from '../../lib/router.svelte'
import { clamp } from '../geometry'
import { Recording } from '../recording'
import { request } from '../server'
import { SourceError } from '../source'
import type { Trace } from '../trace'
import { ACTION_DELAY, rounded, type Session, sessionQuery, TIME_MAX, withAction } from './session'
import { advance, stopsOf } from './time'

/** Virtual time that a replay covers beyond an action. It contains an election, and keeps the response quick. */
const LOOKAHEAD = 3000
/** A hidden tab gets no frames. Its time must not pass all at once. */
const FRAME_MS_MAX = 100
/** Browsers limit how often a page may change its address. */
const SAVE_INTERVAL_MS = 500

export class Replay {
  session: Session
  recording = $state.raw<Recording>()
  now = $state(0)
  isPlaying = $state(false)
  /** Virtual time per real time. */
  speed = $state(1 / 50)
  skipsWaiting = $state(true)
  /** The clock stands still during a `change`. */
  loading = $state<'change' | 'extension'>()
  problem = $state.raw<SourceError>()
  #stops = $derived(this.recording ? stopsOf(this.recording) : [])
  #request = new AbortController()
  #frame = 0
  #saving: ReturnType<typeof setTimeout> | undefined

  constructor(session: Session, now: number) {
    this.session = $state.raw(session)
    this.now = now
    void this.#change(session, now)
  }

  close() {
    this.#request.abort()
    cancelAnimationFrame(this.#frame)
    clearTimeout(this.#saving)
  }

  /** Returns whether the server has accepted the action. */
  act = async (line: string) => {
    if (this.loading === 'change') return false
    const at = rounded(this.now)
    return this.#change(withAction(this.session, { at, line }), rounded(at + 2 * ACTION_DELAY))
  }

  undo = () => {
    const { actions } = this.session
    this.pause()
    // Set at once, so that repeated undoing repairs a link with several impossible actions.
    this.session = { ...this.session, actions: actions.slice(0, -1) }
    void this.#change(this.session, Math.min(this.now, actions.at(-1)!.at || 0))
  }

  retry = () => void this.#change(this.session, this.now)

  pause = () => {
    this.isPlaying = false
    cancelAnimationFrame(this.#frame)
  }

  toggle = () => {
    if (this.isPlaying) return this.pause()
    this.isPlaying = true
    this.problem = undefined
    let last = performance.now()
    const draw = () => {
      const passed_ms = Math.min(FRAME_MS_MAX, performance.now() - last)
      last = performance.now()
      this.#frame = requestAnimationFrame(draw)
      if (this.recording)
        this.#move(advance(this.recording, this.skipsWaiting ? this.#stops : [], this.now, passed_ms, this.speed))
      if (this.now >= TIME_MAX) this.pause()
    }
    draw()
  }

  seek(now: number) {
    this.pause()
    this.problem = undefined
    this.#move(now)
  }

  next = () => this.seek(this.#stops.find((at) => at > this.now) ?? Infinity)
  back = () => this.seek(this.#stops.findLast((at) => at < this.now) ?? 0)

  #move(now: number) {
    if (!this.recording || this.loading === 'change') return
    const { end } = this.recording
    this.now = clamp(now, 0, end)
    this.#saving ??= setTimeout(() => this.#save(), SAVE_INTERVAL_MS)
    // Each replay starts at 0. Growing by half keeps the total work linear.
    if (end - this.now < LOOKAHEAD / 2 && end < TIME_MAX && !this.loading)
      void this.#load('extension', this.session, end + Math.max(LOOKAHEAD, end / 2))
  }

  #save() {
    clearTimeout(this.#saving)
    this.#saving = undefined
    router.update({ ...sessionQuery(this.session), t: String(rounded(this.now)) })
  }

  async #change(session: Session, now: number) {
    if (!(await this.#load('change', session, Math.max(now, session.actions.at(-1)?.at || 0) + LOOKAHEAD))) return false
    this.session = session
    this.now = now
    this.#save()
    return true
  }

  /** Cancels the previous request, so that a page never occupies the server twice. */
  async #load(purpose: 'change' | 'extension', session: Session, until: number) {
    this.#request.abort()
    this.#request = new AbortController()
    const { signal } = this.#request
    this.loading = purpose
    this.problem = undefined
    try {
      this.recording = new Recording(
        await request<Trace>('sessions', { ...session, until: Math.min(TIME_MAX, Math.ceil(until)) }, signal),
      )
    } catch (error) {
      if (signal.aborted) return false
      if (!(error instanceof SourceError)) throw error
      this.problem = error
      this.pause()
    }
    this.loading = undefined
    return this.problem === undefined
  }
}
