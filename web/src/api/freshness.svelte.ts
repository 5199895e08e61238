// Who has answered last, and how old the data can be.

class Freshness {
  node = $state('')
  at = $state(0)
  /** Milliseconds, or `undefined` if the node cannot know it because it has no link to another one. */
  staleness = $state<number | undefined>(0)

  record(headers: Headers) {
    const node = headers.get('x-trine-served-by')
    if (node === null) return
    const staleness = Number(headers.get('x-trine-staleness-ms'))
    this.node = node
    this.at = Date.now()
    this.staleness = Number.isNaN(staleness) ? undefined : staleness
  }
}

export const freshness = new Freshness()
