// Every write of a form: its condition, and what happens after a conflict, a lost reply or a double click.

import { type Method, problemOf, RequestError, send, unreachable, type WriteOptions } from '../api/client'
import type { Problem } from '../api/types'
import { t } from './write_text'

/** Code of the problem with which the server rejects the repeat of an unconfirmed write. */
export const REPEATED = 'repeated'
/** Statuses that a write can cause for its own repeat. */
const REPEAT_STATUSES = [404, 409, 412]

export interface Write extends WriteOptions {
  /** Reads whether the write has taken effect, if no reply confirms it. */
  isDone?: () => Promise<boolean>
}

export interface Written<Reply> {
  /** Absent, like `reply`, if only `isDone` has confirmed the write. */
  status?: number
  reply?: Reply
}

/** Writes without a confirmation, by route and object. The server may have applied them, or may still do so. */
const unconfirmed = new Set<string>()

const isOutcomeUnknown = ({ code, status }: Problem) =>
  ['unreachable', 'outcome-unknown'].includes(code) || [502, 504].includes(status)

export async function write<Reply = unknown>(method: Method, path: string, options: Write): Promise<Written<Reply>> {
  const where = `${method} /${path}`
  const { namespace, group, cache, db } = options.query ?? {}
  const key = JSON.stringify([where, namespace, group, cache, db, options.condition.object])
  hasClickWritten = true
  let isSent = false
  try {
    // A node of 0.4.0 ignores `If-None-Match`, and `isDone` would take an older object for the new one.
    await options.condition.check?.()
    isSent = true
    const response = await send(method, path, options)
    const text = await response.text().catch((error) => Promise.reject(unreachable(where, error)))
    unconfirmed.delete(key)
    return { status: response.status, reply: text ? JSON.parse(text) : undefined }
  } catch (error) {
    const problem = problemOf(error)
    const isUnknown = isSent && isOutcomeUnknown(problem)
    const isRepeat = unconfirmed.has(key) && REPEAT_STATUSES.includes(problem.status)
    if (isUnknown) unconfirmed.add(key)
    if ((isUnknown || isRepeat) && (await options.isDone?.().catch(() => false))) {
      unconfirmed.delete(key)
      return {}
    }
    if (isUnknown)
      throw new RequestError({
        ...problem,
        code: 'console',
        what: t('write.unknown'),
        why: t('write.unknown_why'),
        next: '',
      })
    // Without the new state, the server's own words remain.
    const conflict = problem.status === 412 && (await options.condition.explain?.(isRepeat).catch(() => undefined))
    if (conflict) throw conflict
    if (!isRepeat) throw error
    const { status, why } = problem
    throw new RequestError({
      status,
      code: REPEATED,
      what: t('write.repeated'),
      why: t('write.repeated_why'),
      next: why,
      where,
    })
  }
}

let hasClickWritten = false

// After a quick reply, the second click would hit the button that has taken the place of the first: "Enable" after "Disable".
addEventListener(
  'click',
  (event) => {
    if (event.detail <= 1) hasClickWritten = false
    else if (hasClickWritten) {
      event.preventDefault()
      event.stopPropagation()
    }
  },
  { capture: true },
)
