// The explicit override for a content that the server has rejected for its syntax.

import { mount, unmount } from 'svelte'
import { type Method, problemOf } from '../api/client'
import type { InvalidSyntax } from '../api/types'
import ConfirmInvalid from './ConfirmInvalid.svelte'
import { write, type Write, type Written } from '../lib/write'

/** Like `write`, but offers to publish an invalid content anyway. Throws the rejection if the user declines. */
export async function writeChecked<Reply>(method: Method, path: string, options: Write): Promise<Written<Reply>> {
  try {
    return await write(method, path, options)
  } catch (error) {
    const { syntax } = problemOf(error)
    if (!syntax || !(await isOverridden(syntax))) throw error
    return write(method, path, { ...options, query: { ...options.query, allow_invalid: true } })
  }
}

function isOverridden(syntax: InvalidSyntax): Promise<boolean> {
  return new Promise((resolve) => {
    const close = () => {
      removeEventListener('hashchange', close)
      void unmount(dialog)
      resolve(false)
    }
    const dialog = mount(ConfirmInvalid, {
      target: document.body,
      props: { syntax, submit: async () => resolve(true), close },
    })
    addEventListener('hashchange', close)
  })
}
