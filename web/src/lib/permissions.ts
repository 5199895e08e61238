// What permissions allow, by the rules of the server in `crates/planes/access`.

import type { Permission } from '../api/types'

export type Kind = 'naming' | 'config'

/** Resources that are not services or configs. */
const OTHER_KINDS = /^(approve|direct|lock|cache|cache-acl|cache@[^/]+)\//

/** Patterns that start with `:` are about the default namespace, as in Nacos. */
const patterns = (permissions: Permission[]) =>
  permissions
    .filter(({ action, resource }) => action.includes('w') && !OTHER_KINDS.test(resource))
    .map(({ resource }) => (resource.startsWith(':') ? `public${resource}` : resource))

/** Whether a pattern, in which `*` stands for any text, matches the whole text. */
function matches(pattern: string, text: string): boolean {
  const [start, ...parts] = pattern.split('*')
  const end = parts.pop()
  if (end === undefined) return pattern === text
  if (!text.startsWith(start)) return false
  let at = start.length
  for (const part of parts) {
    const found = text.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return text.length - end.length >= at && text.endsWith(end)
}

/** Whether a service or config may be changed. */
export const allowsChange = (
  permissions: Permission[],
  namespace: string,
  group: string,
  kind: Kind,
  name: string,
): boolean => patterns(permissions).some((pattern) => matches(pattern, `${namespace}:${group}:${kind}/${name}`))

/** Whether any service or config may be changed, in one namespace or in all. */
export const allowsSomeChange = (permissions: Permission[], kind: Kind, namespace?: string): boolean =>
  patterns(permissions).some((pattern) => {
    const [of, , names = '*'] = pattern.split(':')
    return (
      (namespace === undefined || matches(of, namespace)) && (names.startsWith('*') || names.startsWith(`${kind}/`))
    )
  })

/** Whether any config of a protected namespace may be changed without a review. */
export function allowsSomeDirectWrite(permissions: Permission[], namespace: string): boolean {
  const direct = permissions.filter(({ resource }) => resource.startsWith('direct/'))
  return allowsSomeChange(
    direct.map((it) => ({ ...it, resource: it.resource.slice('direct/'.length) })),
    'config',
    namespace,
  )
}

/** Whether a pattern is about the services or configs of a namespace. */
export const coversNamespace = (resource: string, namespace: string): boolean =>
  matches(resource.split(':')[0] || 'public', namespace)

/** Whether a permission can allow changes of keys in this cache. */
export function mayWriteKeys({ resource, action }: Permission, cache: string): boolean {
  const coversCache = resource.startsWith('cache/') || resource.startsWith(`cache@${cache}/`)
  return resource.startsWith('cache-acl/') || (coversCache && action.includes('w'))
}
