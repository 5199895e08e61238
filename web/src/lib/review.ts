// Writes of configs. In a protected namespace, each leads into a change request.

import { mount, unmount } from 'svelte'
import { type Options, type Query, problemOf } from '../api/client'
import type { ChangeRequestSummary } from '../api/types'
import SubmitChange from '../components/SubmitChange.svelte'
import { rights } from './me.svelte'
import { isProtected } from './namespaces'
import { link } from './router.svelte'
import { sendChecked } from './syntax'

const ACCEPTED = 202

/** Whether every write of this user needs a review. For those who may write some configs directly, the server decides. */
export const needsReview = (namespace: string) => isProtected(namespace) && !rights.mayWriteDirectly(namespace)

export const requestLink = ({ id, namespace }: ChangeRequestSummary) => link('review', [String(id)], { namespace })

interface ChangeOptions extends Options {
  /** Whether no change request can contain the write. */
  isBypassOnly?: boolean
  /** Is appended to the note of a change request. */
  remark?: string
  /** Runs if the write has become a change request, before its page opens. */
  requested?: () => void
}

/** Like `send`. Returns `undefined` if nothing was written, because the user has submitted a request or has cancelled. */
export async function sendChange(
  namespace: string,
  method: 'PUT' | 'POST' | 'DELETE',
  path: string,
  options: ChangeOptions,
): Promise<Response | undefined> {
  const { isBypassOnly = false, remark = '', requested } = options
  if (!needsReview(namespace)) {
    try {
      return await sendChecked(method, path, options)
    } catch (error) {
      if (!['review-required', 'protected'].includes(problemOf(error).code)) throw error
    }
  }
  const note = String(options.query?.note ?? '')
  const response = await ask(namespace, note, remark, isBypassOnly, (choice) =>
    sendChecked(method, path, { ...options, query: { ...options.query, ...choice } }),
  )
  if (response?.status !== ACCEPTED) return response
  requested?.()
  location.hash = requestLink((await response.json()) as ChangeRequestSummary)
}

/** Shows the dialog until the write has succeeded, or the user cancels. */
function ask(
  namespace: string,
  note: string,
  remark: string,
  isBypassOnly: boolean,
  write: (choice: Query) => Promise<Response>,
): Promise<Response | undefined> {
  return new Promise((resolve) => {
    let response: Response | undefined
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
