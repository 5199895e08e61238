// Comparison of the service lists of all nodes.

import { get } from '../api/client'
import type { Verification } from '../api/types'

/** Compares all services. The server does it in pages. */
export async function verify(signal: AbortSignal): Promise<Verification> {
  let page = await get<Verification>('v1/cluster/verify', {}, signal)
  const all = { ...page }
  while (page.next) {
    const { namespace, group, service } = page.next
    page = await get<Verification>(
      'v1/cluster/verify',
      { after_namespace: namespace, after_group: group, after_service: service },
      signal,
    )
    all.services += page.services
    all.differences = [...all.differences, ...page.differences]
    all.answered = all.answered.filter((node) => page.answered.includes(node))
    all.more_differences ||= page.more_differences
  }
  return all
}
