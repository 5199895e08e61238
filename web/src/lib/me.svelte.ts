// What the user may do, so that the console does not offer what the server would refuse.

import { untrack } from 'svelte'
import { get } from '../api/client'
import { Loader } from '../api/load.svelte'
import { session } from '../api/session.svelte'
import type { Me } from '../api/types'
import {
  allowsChange,
  allowsSomeChange,
  allowsSomeDirectWrite,
  coversNamespace,
  type Kind,
  mayWriteKeys,
} from './permissions'
import { DEFAULT_NAMESPACE, router } from './router.svelte'

const INTERVAL_MS = 10_000

class Rights {
  #loader: Loader<Me> | undefined = $state.raw()
  /** `undefined` until the server has answered for the current user. */
  #me = $derived.by(() => {
    const me = this.#loader?.data
    return me?.login_required && (me.user ?? '') !== session.user ? undefined : me
  })
  /** Whether pages can be shown. If the rights cannot be read, pages offer everything, and the server decides. */
  isKnown = $derived(this.#me !== undefined || ![undefined, 401].includes(this.#loader?.problem?.status))
  isAdmin = $derived(this.#me?.admin ?? false)
  /** Whether the user may change their password. An external user has none here. */
  ownPassword = $derived(!this.#me?.provider)
  /** Whether the user may change the cluster. */
  server = $derived(this.#me === undefined || this.#me.server === 'write')
  locks = $derived(this.#me === undefined || this.#me.locks === 'write')
  /** Whether the user may change any service of the current namespace. Some roles allow it only for some groups. */
  services = $derived(this.#mayChangeSome('naming', router.namespace))
  configs = $derived(this.#mayChangeSome('config', router.namespace))
  configsAnywhere = $derived(this.#mayChangeSome('config'))

  /** The first namespace in which the user may read something. */
  #home = $derived.by(() => {
    const reads = this.#me?.admin ? [] : (this.#me?.permissions.filter(({ action }) => action.includes('r')) ?? [])
    return (
      this.#me?.namespaces.find(({ id }) => reads.some(({ resource }) => coversNamespace(resource, id)))?.id ??
      DEFAULT_NAMESPACE
    )
  })

  /** Starts to read. Must be called while a component starts. */
  start() {
    // After the end of a login, the page stays as it is until the next one.
    this.#loader = new Loader(
      (signal) => (session.isRefused ? undefined : get<Me>('v1/me', { node: undefined }, signal)),
      INTERVAL_MS,
    )
    $effect(() => {
      // A user without access to the default namespace would otherwise begin with an error.
      const { parts, query } = untrack(() => router.route)
      const namespace = this.#home
      if (namespace !== DEFAULT_NAMESPACE && parts.length === 0 && !query.has('namespace'))
        untrack(() => router.update({ namespace }))
    })
  }

  mayWriteDirectly = (namespace: string) => allowsSomeDirectWrite(this.#me?.permissions ?? [], namespace)
  /** Whether the user may change any key of a cache. The server decides about each one. */
  mayChangeKeys = (cache: string) =>
    this.#me === undefined || this.#me.admin || this.#me.permissions.some((one) => mayWriteKeys(one, cache))
  mayChangeService = (group: string, name: string) => this.#mayChange(group, 'naming', name)
  mayChangeConfig = (group: string, dataId: string, namespace?: string) =>
    this.#mayChange(group, 'config', dataId, namespace)

  #mayChange(group: string, kind: Kind, name: string, namespace = router.namespace): boolean {
    return this.#me === undefined || this.#me.admin || allowsChange(this.#me.permissions, namespace, group, kind, name)
  }

  #mayChangeSome(kind: Kind, namespace?: string): boolean {
    return this.#me === undefined || this.#me.admin || allowsSomeChange(this.#me.permissions, kind, namespace)
  }
}

export const rights = new Rights()
