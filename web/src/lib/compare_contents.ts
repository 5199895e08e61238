import { send } from '../api/client'
import type { ContentComparison } from '../api/types'

/** What determines the format of a content. */
export interface Typed {
  data_id: string
  type?: string
}

/** Asks the server for the changed keys and the secrets of two contents. An empty one does not exist. */
export async function compareContents({ data_id, type }: Typed, before: string, after: string, signal: AbortSignal) {
  const body = { data_id, type, before: before || undefined, after: after || undefined }
  const response = await send('POST', 'v1/config-diff', { body, signal })
  return (await response.json()) as ContentComparison
}
