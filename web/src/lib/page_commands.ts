// Commands for the subjects of pages. Anyone can choose the names in them, with a client or a link.

import { path, type Query } from '../api/client'
import type { KeyChoice, SelectedConfig } from '../api/types'
import { type Command, curl, option, scope, trine } from './command.svelte'
import { shell } from './format'
import { past } from './past.svelte'
import { router } from './router.svelte'
import { nameOf } from './selection.svelte'

const FILTERS = ['group', 'contains', 'state', 'sort']

/** Options for the filters in the query of a list, and for its namespace. */
export function listOptions(query: Query): string[] {
  const filters = FILTERS.flatMap((name) => (query[name] ? option(`--${name}`, String(query[name])) : []))
  return [...filters, ...scope()]
}

export function listCommand(kind: 'service' | 'config', query: Query): Command {
  return { cli: trine(`${kind} list`, [], listOptions(query)), curl: curl(`v1/${kind}s`, query) }
}

export function serviceCommand(group: string, name: string, action: 'get' | 'history' = 'get'): Command {
  const route = path`v1/services/${name}` + (action === 'get' ? '' : '/history')
  return {
    cli: trine(`service ${action}`, [name], scope(group)),
    curl: curl(route, { namespace: router.namespace, group }),
  }
}

export function pastServiceCommand(group: string, name: string): Command {
  const query = { namespace: router.namespace, group, ...past.query }
  return {
    cli: trine('instance providers', [name], [...past.options, ...scope(group)]),
    curl: curl(path`v1/services/${name}/instances`, query),
  }
}

/** Registers an example instance. */
export function registerCommand(group: string, name: string): string {
  const query = new URLSearchParams({
    namespaceId: router.namespace,
    groupName: group,
    serviceName: name,
    ip: '10.0.0.1',
    port: '8080',
  })
  return `curl -X POST ${shell(`${location.origin}/nacos/v1/ns/instance?${query}`)}`
}

export function configCommand(group: string, dataId: string, action: 'get' | 'history' = 'get'): Command {
  const route = path`v1/configs/${dataId}`
  const query = { namespace: router.namespace, group }
  const cli = trine(`config ${action}`, [dataId], scope(group))
  return { cli, curl: action === 'get' ? curl(route, query) : curl(`${route}/history`, { ...query, content: true }) }
}

/** Publishes a file, if the config still has the content with this md5. */
export function publishCommand(group: string, dataId: string, md5 = '', needsReview = false): Command {
  const request = needsReview ? 'NOTE' : undefined
  const header = md5 ? ` -H ${shell(`If-Match: "${md5}"`)}` : ''
  return {
    cli: trine(
      'config put',
      [dataId, dataId],
      [...(md5 ? option('--if-md5', md5) : []), ...(request ? option('--request', request) : []), ...scope(group)],
    ),
    curl: curl(
      path`v1/configs/${dataId}`,
      { namespace: router.namespace, group, request },
      ` -X PUT${header} --data-binary @FILE`,
    ),
  }
}

export function compareCommand(query: { from: string; to: string; contains?: string; fold: boolean }): Command {
  const { from, to, contains, fold } = query
  const options = [
    ...option('--from', from),
    ...option('--to', to),
    ...(contains ? option('--contains', contains) : []),
    ...(fold ? [] : ['--all']),
  ]
  return { cli: trine('config compare', [], options), curl: curl('v1/config-comparison', query) }
}

/** Previews a promotion. */
export function promoteCommand(
  from: string,
  to: string,
  configs: SelectedConfig[],
  choices: KeyChoice[],
  all = false,
): Command {
  const names = configs.map(nameOf)
  const options = [
    ...option('--from', from),
    ...option('--to', to),
    ...(all ? ['--all'] : []),
    ...choices.flatMap(({ config, key, choice }) => option(`--${choice}`, names.length > 1 ? `${config}:${key}` : key)),
    ...configs.flatMap((config) => (config.whole ? option('--whole', nameOf(config)) : [])),
  ]
  const body = shell(JSON.stringify({ from, to, configs, all, choices }))
  return {
    cli: trine('config promote', names, options),
    curl: curl('v1/config-promotion', {}, ` -H 'Content-Type: application/json' -d ${body}`),
  }
}

export interface Explained {
  route: string
  query: Query
  cli: string
}

/** Request and command that explain a subject, from the parts of the page's address. */
export function explained(kind: string, parts: string[], cluster: string): Explained | undefined {
  const { namespace } = router
  const [group, name, address] = parts
  if (kind === 'instance' && address) {
    const options = [...(cluster === 'DEFAULT' ? [] : option('--cluster', cluster)), ...past.options, ...scope(group)]
    return {
      route: path`v1/services/${name}/instances/${address}/explain`,
      query: { namespace, group, cluster, ...past.query },
      cli: trine('explain instance', [name, address], options),
    }
  }
  if (kind === 'config' && name)
    return {
      route: path`v1/configs/${name}/explain`,
      query: { namespace, group, ...past.query },
      cli: trine('explain config', [name], [...past.options, ...scope(group)]),
    }
  const [lock] = parts
  if (kind === 'lock' && lock)
    return {
      route: path`v1/locks/${lock}/explain`,
      query: past.query,
      cli: trine('explain lock', [lock], past.options),
    }
  return undefined
}
