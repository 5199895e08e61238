import type { Instance, ProvidedInstance, Service } from '../api/types'
import type { TextKey } from './text'

export interface ListedInstance extends ProvidedInstance {
  key: string
  /** Whether the answering node lists it. */
  isListed: boolean
}

/** Tone and text of an instance's state. */
export function stateOf({ enabled, healthy, fallback }: Instance): [tone: string, text: TextKey] {
  if (!enabled) return ['warn', 'instance.is_disabled']
  if (fallback) return ['warn', 'instance.is_fallback']
  return healthy ? ['', 'instance.is_healthy'] : ['bad', 'instance.is_unhealthy']
}

export interface Traffic {
  /** Number of instances that take traffic. */
  serving: number
  disabled: number
  unhealthy: number
  weightless: number
  /** Whether so few instances are healthy that clients see the unhealthy ones as healthy. */
  isProtected: boolean
}

/** How many instances take traffic, and why the others do not. */
export function trafficOf({ instances, protected: isReached = false }: Service): Traffic {
  const enabled = instances.filter((instance) => instance.enabled)
  const healthy = enabled.filter((instance) => instance.healthy)
  const isProtected = isReached && healthy.length < enabled.length
  const visible = isProtected ? enabled : healthy
  const serving = visible.filter(({ weight }) => weight > 0).length
  return {
    serving,
    disabled: instances.length - enabled.length,
    unhealthy: enabled.length - healthy.length,
    weightless: visible.length - serving,
    isProtected,
  }
}

export const keyOf = ({ ip, port, cluster }: Instance) => `${ip}:${port}/${cluster}`

/** Instances of the answering node, and after them those that only other nodes list. */
export function joinLists(service: Service, provided: ProvidedInstance[]): ListedInstance[] {
  const known = new Map(provided.map((instance) => [keyOf(instance), instance]))
  const own = service.instances.map((instance): ListedInstance => {
    const key = keyOf(instance)
    return { listed_by: [], ...known.get(key), ...instance, key, isListed: true }
  })
  const listed = new Set(own.map(({ key }) => key))
  const missing = [...known].filter(([key]) => !listed.has(key))
  return [...own, ...missing.map(([key, instance]) => ({ ...instance, key, isListed: false }))]
}
