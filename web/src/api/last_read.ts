import { live } from './live.svelte'

/** The stream does not report everything, such as new subscribers of other nodes. So data is read again after this time. */
const VALID_MS = 15_000

/** The last read of some data, to skip the next one if nothing has changed. */
export class LastRead {
  #changes = -1
  #at = 0

  begin() {
    this.#changes = live.changes
    this.#at = Date.now()
  }

  fail() {
    this.#changes = -1
  }

  get isCurrent(): boolean {
    return this.#changes === live.changes && Date.now() - this.#at < VALID_MS
  }
}
