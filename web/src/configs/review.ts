// Writes of configs. In a protected namespace, each leads into a change request.

import { mount, unmount } from 'svelte'
import { type Method, type Query, problemOf } from '../api/client'
import { allItems } from '../api/lists'
import { session } from '../api/session.svelte'
import type { ChangeRequestSummary } from '../api/types'
import SubmitChange from './SubmitChange.svelte'
import { rights } from '../lib/me.svelte'
import { isProtected } from '../lib/namespaces'
import { link } from '../lib/router.svelte'
import { LATEST } from '../lib/subjects'
import { writeChecked } from './syntax'
import type { Write, Written } from '../lib/write'

const ACCEPTED = 202

/** Whether every write of this user needs a review. For those who may write some configs directly, the server decides. */
export const needsReview = (namespace: string) => isProtected(namespace) && !rights.mayWriteDirectly(namespace)

export const requestLink = ({ id, namespace }: ChangeRequestSummary) => link('review', [String(id)], { namespace })

interface ChangeOptions extends Write {
  /** Whether no change request can contain the write. */
  isBypassOnly?: boolean
  /** Is appended to the note of a change request. */
  remark?: string
  /** Runs if the write has become a change request, before its page opens. */
  requested?: () => void
}

/**
 * Like `write`. Returns `undefined` if nothing was written, because the user has submitted a request or has cancelled.
 * `options` is called for each attempt, because the user can accept a conflict between two.
 */
export async function sendChange<Reply>(
  namespace: string,
  method: Method,
  path: string,
  options: () => ChangeOptions,
): Promise<Written<Reply> | undefined> {
  const { isBypassOnly = false, remark = '', requested, query } = options()
  if (!needsReview(namespace)) {
    try {
      return await writeChecked(method, path, options())
    } catch (error) {
      if (!['review-required', 'protected'].includes(problemOf(error).code)) throw error
    }
  }
  let earlier: ChangeRequestSummary[] | undefined
  let request: ChangeRequestSummary | undefined
  /** Looks for the request of an attempt whose reply was lost. The server would store a repeat as a second request. */
  async function isRequested(note: unknown) {
    const isNew = ({ id }: ChangeRequestSummary) => earlier?.every((old) => old.id !== id)
    request = (await ownRequests(namespace)).find((request) => request.note === note && isNew(request))
    return request !== undefined
  }
  async function submit(choice: Query): Promise<Written<Reply>> {
    const chosen = options()
    chosen.query = { ...chosen.query, ...choice }
    if (choice.request === undefined) return writeChecked(method, path, chosen)
    if (earlier && (await isRequested(choice.request))) return {}
    earlier ??= await ownRequests(namespace).catch(() => undefined)
    const isDone = () => isRequested(choice.request)
    const written = await writeChecked<Reply>(method, path, { ...chosen, isDone })
    if (written.status === ACCEPTED) request = written.reply as ChangeRequestSummary
    return written
  }
  const written = await ask(namespace, String(query?.note ?? ''), remark, isBypassOnly, submit)
  if (!request) return written
  requested?.()
  location.hash = requestLink(request)
}

async function ownRequests(namespace: string): Promise<ChangeRequestSummary[]> {
  const query = { in_namespace: namespace, pending: true, ...LATEST }
  const requests = await allItems<ChangeRequestSummary>('v1/change-requests', undefined, query)
  return requests.filter(({ author }) => author === session.user)
}

/** Shows the dialog until the write has succeeded, or the user cancels. */
function ask<T>(
  namespace: string,
  note: string,
  remark: string,
  isBypassOnly: boolean,
  write: (choice: Query) => Promise<T>,
): Promise<T | undefined> {
  return new Promise((resolve) => {
    let response: T | undefined
    const submit = async (choice: Query) => (response = await write(choice))
    const close = () => {
      removeEventListener('hashchange', close)
      void unmount(dialog)
      resolve(response)
    }
    const dialog = mount(SubmitChange, {
      target: document.body,
      props: { namespace, note, remark, isBypassOnly, submit, close },
    })
    addEventListener('hashchange', close)
  })
}
