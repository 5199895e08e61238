import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { EventParser } from '../api/events'
import type { ConfigChange, Instance, Role, Service } from '../api/types'
import { agreedTimes } from './agreement.svelte'
import { shell, shorten, span } from './format'
import { joinLists, trafficOf } from './instances'
import { match } from '../shell/match'
import { formatMetadata, parseMetadata } from './metadata'
import { withStopped } from '../overview/overview'
import { allowsChange, allowsSomeChange, type Kind } from './permissions'
import { namespaceRights, resourceOf } from './roles'
import { format, parse } from './router.svelte'
import { t, type TextKey } from './text'
import { texts } from './texts'
import { versionBefore } from '../configs/config/versions'
import { anyFault, cacheOutage, warningText, worstRisk } from '../overview/warnings'

test('both languages of a text have the same values', () => {
  const values = (text: string) => [...new Set([...text.matchAll(/\{(\w+)\}/g)].map((found) => found[1]))].sort()
  for (const [key, [english, chinese]] of Object.entries(texts)) expect(values(chinese), key).toEqual(values(english))
})

test('text for one thing has no plural', () => {
  const one = { n: 1, services: 1, configs: 1, count: 1, after: 1, healthy: 1, of: 3, instances: 3 }
  // Shown only for several nodes or many locks.
  const isPlural = (key: string) => ['headline.agree', 'locks.more'].includes(key)
  const shown = Object.keys(texts)
    .filter((key) => !isPlural(key))
    .map((key) => t(key as TextKey, one))
  expect(shown.filter((text) => /\b1 (?!is |has |was )[a-z]+s\b/.test(text))).toEqual([])
  expect(t('agree.differs', { n: 1 })).toBe('1 service differs')
  expect(t('config.all_current', { n: '1,000' })).toBe('All 1,000 listeners have it.')
})

test('every text is used', () => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(
    (name) => /\.(svelte|ts)$/.test(name) && !/texts\.ts$/.test(name),
  )
  const code = files.map((name) => readFileSync(`src/${name}`, 'utf8')).join('\n')
  // Made from the ids of the server.
  const isData = (key: string) => /^(cause|advice|event|warning|trigger|explain)\./.test(key)
  expect(
    Object.keys(texts).filter((key) => !isData(key) && !code.includes(`'${key}'`) && !code.includes(`"${key}"`)),
  ).toEqual([])
})

test('address keeps hostile names', () => {
  const route = {
    page: 'service',
    parts: ['a/b', '"><img src=x>%?#'],
    query: new URLSearchParams({ namespace: 'ü&=' }),
  }
  expect(parse(format(route))).toEqual(route)
  expect(parse('#/service/%')).toEqual({ page: 'service', parts: ['%'], query: new URLSearchParams() })
})

test('shell word cannot run a command', () => {
  expect(shell('order-service')).toBe('order-service')
  expect(shell("$(id)'; rm")).toBe("'$(id)'\\''; rm'")
  expect(shell('')).toBe("''")
  expect(shell("a'\u0003\n")).toBe("$'a\\'\\u0003\\u000a'")
})

test('long name keeps what distinguishes it', () => {
  expect(shorten('providers:com.shop.trade.api.OrderFacade:1.0.0:')).toEqual({
    start: 'providers:com.shop.trade.api.',
    end: 'OrderFacade:1.0.0:',
    isClass: true,
  })
  expect(shorten('orders').end).toBe('orders')
})

test('version before another is found by its revision', () => {
  const changes = [19, 12, 6].map((revision) => ({ revision }) as ConfigChange)
  expect(versionBefore(changes, changes[1])?.revision).toBe(6)
  expect(versionBefore([{ revision: 23 } as ConfigChange, ...changes], changes[1])?.revision).toBe(6)
  expect(versionBefore(changes, changes[2])).toBeUndefined()
})

test('span uses the largest unit', () => {
  expect([500, 59_000, 60_000, 7_200_000, 90_000_000].map(span)).toEqual([
    '0\u00a0s',
    '59\u00a0s',
    '1\u00a0min',
    '2\u00a0h',
    '1\u00a0d',
  ])
})

const warning = (kind: string) => ({ kind, text: '', command: '' })

test('every warning of the server has a text in both languages', () => {
  const { schemas } = JSON.parse(readFileSync('../crates/edges/api/openapi.json', 'utf8')).components
  const kinds: string[] = schemas.WarningKind.anyOf.flatMap((kind: { const?: string }) => kind.const ?? [])
  expect(kinds.length).toBeGreaterThan(20)
  expect(kinds.filter((kind) => !warningText(warning(kind)))).toEqual([])
})

test('outage of the cache is found, and an unknown warning is a fault', () => {
  const all = ['replica-missing', 'owner-down', 'cache-down'].map(warning)
  expect([cacheOutage(all)?.kind, worstRisk(all)?.kind]).toEqual(['cache-down', 'replica-missing'])
  expect([anyFault([warning('replica-missing')]), anyFault([warning('new')])?.kind]).toEqual([undefined, 'new'])
})

test('line of a node begins at its start', () => {
  const differed = [
    { node: 'n1', from: 10, to: 20 },
    { node: 'n1', from: 60, to: 70 },
    { node: 'n1', from: 90 },
  ]
  expect(agreedTimes(differed, 50, 100)).toEqual([
    [50, 60],
    [70, 90],
  ])
  expect(agreedTimes(differed, 15, 100)).toEqual([
    [20, 60],
    [70, 90],
  ])
  expect(agreedTimes([], 50, 100)).toEqual([[50, 100]])
})

test('stopped node needs attention once', () => {
  const down = (node: string) => ({ kind: 'node-down', nodes: [node], text: '', command: '' })
  const kinds = withStopped([down('n2'), down('n3')], ['n3']).map(({ kind, nodes }) => [kind, nodes])
  expect(kinds).toEqual([
    ['node-stopped', ['n3']],
    ['node-down', ['n2']],
  ])
  expect(withStopped([], ['n3'])).toHaveLength(1)
})

test('instance that only another node lists is shown as missing', () => {
  const instance = (port: number): Instance => ({
    ip: '10.0.0.1',
    port,
    cluster: 'DEFAULT',
    weight: 1,
    healthy: true,
    enabled: true,
    ephemeral: true,
    metadata: {},
  })
  const provided = [
    { ...instance(2), listed_by: ['n1', 'n2'] },
    { ...instance(3), listed_by: ['n2'] },
  ]
  const joined = joinLists({ instances: [instance(1), instance(2)] } as Service, provided)
  expect(joined.map(({ port, listed_by, isListed }) => [port, listed_by.join(), isListed])).toEqual([
    [1, '', true],
    [2, 'n1,n2', true],
    [3, 'n2', false],
  ])
})

test('disabled, unhealthy and weightless instances take no traffic', () => {
  const instance = (enabled: boolean, healthy: boolean, weight = 1) => ({ enabled, healthy, weight }) as Instance
  const traffic = (isReached: boolean, ...instances: Instance[]) =>
    trafficOf({ instances, protected: isReached } as Service)
  const some = [instance(true, true), instance(false, true), instance(true, false), instance(true, true, 0)]
  expect(traffic(false, ...some)).toEqual({ serving: 1, disabled: 1, unhealthy: 1, weightless: 1, isProtected: false })
  expect(traffic(true, ...some)).toEqual({ serving: 2, disabled: 1, unhealthy: 1, weightless: 1, isProtected: true })
  expect(traffic(false, instance(false, true)).serving).toBe(0)
})

test('rights of roles are joined for each namespace', () => {
  const role = (name: string, ...permissions: [string, string][]): Role => ({
    etag: '',
    name,
    users: [],
    permissions: permissions.map(([resource, action]) => ({ resource, action })),
  })
  const roles = [role('a', ['prod:*:*', 'r'], ['prod:team:config/*', 'w']), role('b', ['*:*:*', 'w'])]
  expect(namespaceRights(roles, 'prod')).toEqual({ whole: 'rw', hasPartial: true })
  expect(namespaceRights(roles, 'test')).toEqual({ whole: 'w', hasPartial: false })
  expect(namespaceRights([role('ROLE_ADMIN')], 'test').whole).toBe('rw')
  expect(resourceOf('public', '', 'config')).toBe('public:*:config/*')
})

test('permission allows changes as on the server', () => {
  const may = (resource: string, action = 'rw') =>
    allowsChange([{ resource, action }], 'public', 'SHOP', 'config', 'a.yaml')
  const allowing = [
    '*',
    '*:*:*',
    'public:SHOP:config/a.yaml',
    ':SHOP:config/*',
    'public:*:config/*.yaml',
    'pub*:S*P:*a*',
  ]
  expect(allowing.filter((resource) => !may(resource))).toEqual([])
  expect(
    ['public:SHOP:config/a', 'public:*:naming/*', 'prod:*:*', ':TRADE:*', 'public:SHOP:config/a.yaml*l'].filter(
      (resource) => may(resource),
    ),
  ).toEqual([])
  expect(may('*', 'r')).toBe(false)
  const some = (kind: Kind, namespace?: string) =>
    allowsSomeChange(
      [
        { resource: 'prod:SHOP:config/*', action: 'w' },
        { resource: '*:*:*', action: 'r' },
      ],
      kind,
      namespace,
    )
  expect([some('config', 'prod'), some('config', 'public'), some('config'), some('naming', 'prod')]).toEqual([
    true,
    false,
    true,
    false,
  ])
})

test('events arrive in pieces of any length', () => {
  const parser = new EventParser()
  const text = ': beat\n\nevent: service\nid: 4\ndata: {"a":1}\n\nevent: x\ndata: 2\n\n'
  const events = [...text].flatMap((letter) => parser.push(letter))
  expect(events).toEqual([
    { name: 'service', data: '{"a":1}' },
    { name: 'x', data: '2' },
  ])
})

test('metadata is read from lines', () => {
  const metadata = { version: '1', 'a.b': 'x=y' }
  expect(parseMetadata(formatMetadata(metadata))).toEqual(metadata)
  expect(parseMetadata('=x')).toBeUndefined()
})

test('palette prefers whole words', () => {
  expect(match('order-service', 'service')).toBeGreaterThan(match('so-erv-ice', 'service'))
  expect(match('order-service', 'os')).toBeGreaterThan(0)
  expect(match('order-service', 'xyz')).toBe(0)
})
