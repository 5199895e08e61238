import { clamp } from './geometry'
import type { Recording, State } from './recording'

/** A step with many messages plays faster. */
const STEP_MAX_S = 7
const READING_MS_PER_LETTER = 45
const REST_MIN_MS = 1200

/** The moment of a story that is shown. Nothing plays until the user asks for it. */
export class Player {
  recording: Recording
  step = $state(0)
  now = $state(0)
  /** Whether the next step follows by itself. */
  isPlaying = $state(false)
  readonly state: State
  #isMoving = false
  #frame = 0
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(recording: Recording, step: number) {
    this.recording = $state.raw(recording)
    this.state = $derived(this.recording.stateAt(this.step, this.now))
    this.jump(step)
  }

  get #steps() {
    return this.recording.trace.steps
  }

  halt = () => {
    cancelAnimationFrame(this.#frame)
    clearTimeout(this.#timer)
    this.isPlaying = this.#isMoving = false
  }

  /** Shows the still picture of a step. */
  jump(step: number) {
    this.halt()
    this.step = clamp(step, 0, this.#steps.length - 1)
    this.now = this.#steps[this.step].at
  }

  seek(now: number, recording = this.recording) {
    this.halt()
    this.recording = recording
    this.now = Math.min(now, recording.end)
    this.step = recording.stepAt(now)
  }

  back = () => this.jump(this.step - 1)

  next = () => {
    if (this.#isMoving) this.jump(this.step)
    this.#advance(false)
  }

  toggle = () => {
    if (this.isPlaying) return this.halt()
    if (this.#isAtEnd) this.seek(0)
    this.#advance(true)
  }

  get #isAtEnd() {
    return this.step === this.#steps.length - 1 && this.now >= this.recording.end
  }

  /** Plays until a step rests. With `goesOn`, it leaves time to read, and plays the next one. */
  #advance(goesOn: boolean) {
    this.halt()
    if (this.#isAtEnd) return
    if (this.now >= this.#steps[this.step].at) this.step++
    this.isPlaying = goesOn
    this.#isMoving = true
    const { at, say, note } = this.#steps[this.step]
    const { pace } = this.recording
    const [began, from, until] = [performance.now(), pace.screen(this.now), pace.screen(at)]
    const duration_ms = matchMedia('(prefers-reduced-motion: reduce)').matches
      ? 0
      : 1000 * Math.min(STEP_MAX_S, until - from)
    const draw = () => {
      const passed_ms = performance.now() - began
      if (passed_ms < duration_ms) {
        this.now = pace.time(from + ((until - from) * passed_ms) / duration_ms)
        this.#frame = requestAnimationFrame(draw)
        return
      }
      this.now = at
      this.#isMoving = false
      const reading_ms = READING_MS_PER_LETTER * (say.en.length + (note?.en.length ?? 0))
      if (goesOn) this.#timer = setTimeout(() => this.#advance(true), Math.max(REST_MIN_MS, reading_ms - passed_ms))
    }
    draw()
  }
}
