import { live } from '../api/live.svelte'

const find = (id: string) => live.namespaces.find((namespace) => namespace.id === id)

export const isProtected = (id: string) => find(id)?.protected ?? false

/** Name and id of a namespace. Ids from Nacos are often UUIDs. */
export function namespaceLabel(id: string): string {
  const name = find(id)?.name ?? id
  return name === id ? id : `${name} (${id})`
}
