// What the overview derives from lists: warnings, services with unhealthy instances, and the newest changes.

import type { ConfigSummary, List, ServiceSummary, Warning } from '../api/types'

export interface Change {
  at: string
  kind: 'service' | 'config'
  group: string
  name: string
  by: string
}

const SHOWN_MAX = 6

/** Warnings, with a kind of its own for stopped nodes. The server reports them as `node-down`. */
export function withStopped(warnings: Warning[], stopped: string[]): Warning[] {
  const isStopped = ({ kind, nodes = [] }: Warning) =>
    kind === 'node-down' && nodes.some((node) => stopped.includes(node))
  const own = stopped.map((node): Warning => ({
    kind: 'node-stopped',
    nodes: [node],
    text: '',
    command: 'trine cluster members',
  }))
  return [...own, ...warnings.filter((warning) => !isStopped(warning))]
}

/** Services of which some instances are unhealthy, the worst first. */
export function partlyHealthy(services: ServiceSummary[]): ServiceSummary[] {
  const share = ({ healthy, instances }: ServiceSummary) => healthy / instances
  return services
    .filter(({ healthy, instances }) => healthy > 0 && healthy < instances)
    .sort((a, b) => share(a) - share(b))
    .slice(0, SHOWN_MAX)
}

/** Newest changes, or `undefined` if the lists are incomplete. */
export function newestChanges(services: List<ServiceSummary>, configs: List<ConfigSummary>): Change[] | undefined {
  if (services.items.length < services.count || configs.items.length < configs.count) return undefined
  const changes: Change[] = [
    ...services.items.map(({ changed_at, group, name }): Change => ({
      at: changed_at,
      kind: 'service',
      group,
      name,
      by: '',
    })),
    ...configs.items.map(({ modified_at, group, data_id, modified_by }): Change => ({
      at: modified_at,
      kind: 'config',
      group,
      name: data_id,
      by: modified_by,
    })),
  ]
  return changes.sort((a, b) => b.at.localeCompare(a.at)).slice(0, SHOWN_MAX)
}
