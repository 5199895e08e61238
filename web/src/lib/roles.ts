// What roles come to in a namespace.

import type { Permission, Role } from '../api/types'
import { coversNamespace } from './permissions'

export const ADMIN_ROLE = 'ROLE_ADMIN'

export interface NamespaceRights {
  /** Some letters of `rw`, for the whole namespace. */
  whole: string
  /** Whether there are more rights for a part of it. */
  hasPartial: boolean
}

export function namespaceRights(roles: Role[], namespace: string): NamespaceRights {
  if (roles.some(({ name }) => name === ADMIN_ROLE)) return { whole: 'rw', hasPartial: false }
  const rights = { whole: '', hasPartial: false }
  for (const { resource, action } of roles.flatMap(({ permissions }) => permissions)) {
    const [, ...rest] = resource.split(':')
    if (!coversNamespace(resource, namespace)) continue
    const isWhole = rest.every((part) => part === '*')
    if (isWhole) rights.whole += action
    else rights.hasPartial = true
  }
  return { ...rights, whole: ['r', 'w'].filter((letter) => rights.whole.includes(letter)).join('') }
}

/** Pattern for services or configs of a namespace, such as `public:*:config/*`. */
export const resourceOf = (namespace: string, group: string, kind: '*' | 'naming' | 'config') =>
  `${namespace}:${group || '*'}:${kind === '*' ? '*' : `${kind}/*`}`

export const permissionText = ({ resource, action }: Permission) => `${resource} ${action}`
