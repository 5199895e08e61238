import type { ConfigListener } from '../../api/types'

/** Gray version of the clients that a rollout has reached. */
export const ROLLOUT = 'rollout'

/** Number of listeners, by the text that they have. */
export function countListeners(listeners: ConfigListener[]) {
  const upToDate = listeners.filter(({ current }) => current)
  const rollout = upToDate.filter(({ gray }) => gray === ROLLOUT).length
  const formal = upToDate.filter(({ gray }) => gray === undefined).length
  return {
    all: listeners.length,
    formal,
    rollout,
    gray: upToDate.length - formal - rollout,
    behind: listeners.length - upToDate.length,
  }
}
