// The objects that forms change: how each is read again, where its version is, and what a conflict shows of it.

import { get, path, problemOf, type Query } from '../api/client'
import { allItems } from '../api/lists'
import type { ApiToken, Config, GrayVersion, List, Lock, Namespace, Role, Rollout, Service, User } from '../api/types'
import type { Typed } from './compare_contents'
import { time } from './format'
import { formatMetadata } from './metadata'
import { permissionText } from './roles'
import { isRunning } from './rollout'
import type { Fact, Subject } from './seen'
import { t as common } from './text'
import { t } from './write_text'

/** A node that is behind would show the state before the conflict. */
export const LATEST = { consistency: 'linearizable', node: undefined }

export type ConfigName = Pick<Config, 'namespace' | 'group' | 'data_id'>

export async function readLatest<T>(path: string, query: Query = {}): Promise<T | undefined> {
  try {
    return await get<T>(path, { ...LATEST, ...query })
  } catch (error) {
    if (problemOf(error).status !== 404) throw error
  }
}

/** The registry offers no higher consistency than `stale`. */
export const readRegistry = <T>(path: string, query: Query) => readLatest<T>(path, { ...query, consistency: undefined })

/** For objects that have no route of their own. */
async function findLatest<T extends { name: string }>(path: string, name: string): Promise<T | undefined> {
  const items = await allItems<T>(path, undefined, { contains: name, ...LATEST })
  return items.find((item) => item.name === name)
}

const facts = (...pairs: [label: string, value: string | number | undefined][]): Fact[] =>
  pairs.map(([label, value]) => ({ label, value: String(value ?? '') }))

const published = ({ revision, modified_by }: Config) =>
  t('fact.published', { revision, by: modified_by || common('conflict.somebody') })

export const configSubject = ({ namespace, group, data_id }: ConfigName): Subject<Config> => ({
  name: () => t('name.config', { name: data_id, namespace }),
  read: () => readLatest(path`v1/configs/${data_id}`, { namespace, group }),
  version: ({ revision }) => revision,
  facts: (config) => [
    ...facts(
      [common('config.published'), published(config)],
      [common('head.format'), config.type],
      [common('config.description'), config.description],
      [common('config.tags'), config.tags],
      [common('head.application'), config.app],
      [t('fact.own_keys'), config.own_keys?.join(', ')],
    ),
    { label: common('config.text'), value: config.content, config },
  ],
})

export async function readGrays({ namespace, group, data_id }: ConfigName): Promise<GrayVersion[]> {
  return (await readLatest<List<GrayVersion>>(path`v1/configs/${data_id}/gray`, { namespace, group }))?.items ?? []
}

export function grayClients({ labels, ips, name }: GrayVersion): string {
  if (labels) return common('gray.for_labels', { ...labels })
  if (ips.length > 0) return common('gray.for_ips', { ips: ips.join(', ') })
  return common('gray.for_tag', { tag: name.replace(/^tag_/, '') })
}

export const graySubject = (config: ConfigName & Typed, name: string): Subject<GrayVersion> => ({
  name: () => t('name.gray', { name }),
  read: async () => (await readGrays(config)).find((gray) => gray.name === name),
  version: ({ revision }) => revision,
  facts: (gray) => [
    ...facts([name, published(gray)], [t('fact.clients'), grayClients(gray)]),
    { label: t('name.gray', { name }), value: gray.content, config },
  ],
})

/** A gray version with the config that it would replace. */
export function grayPublishSubject(
  config: ConfigName & Typed,
  name: string,
): Subject<{ gray: GrayVersion; config?: Config }> {
  const [ofGray, ofConfig] = [graySubject(config, name), configSubject(config)]
  return {
    name: ofGray.name,
    async read() {
      const [gray, config] = await Promise.all([ofGray.read(), ofConfig.read()])
      return gray && { gray, config }
    },
    version: ({ config }) => config?.revision,
    facts: ({ gray, config }) => [...ofGray.facts(gray), ...(config ? ofConfig.facts(config) : [])],
  }
}

/** A config with the gray versions that end with it. */
export function configDeleteSubject(name: ConfigName): Subject<{ config: Config; grays: GrayVersion[] }> {
  const ofConfig = configSubject(name)
  return {
    name: ofConfig.name,
    async read() {
      const [config, grays] = await Promise.all([ofConfig.read(), readGrays(name)])
      return config && { config, grays }
    },
    version: ({ config }) => config.revision,
    facts: ({ config, grays }) => [
      ...ofConfig.facts(config),
      ...grays.map((gray) => ({
        label: t('name.gray', { name: gray.name }),
        value: `${grayClients(gray)} (${published(gray)})`,
      })),
    ],
  }
}

export const rolloutSubject = ({ namespace, group, data_id }: ConfigName): Subject<Rollout> => ({
  name: () => t('name.rollout', { name: data_id }),
  async read() {
    const rollout = await readLatest<Rollout>(path`v1/configs/${data_id}/rollout`, { namespace, group })
    return rollout && isRunning(rollout) ? rollout : undefined
  },
  version: ({ revision }) => revision,
  facts: ({ revision, started_by, started_at }) =>
    facts([common('head.revision'), revision], [t('fact.started'), `${started_by} ${time(started_at)}`]),
})

export const lockSubject = (name: string): Subject<Lock> => ({
  name: () => t('name.lock', { name }),
  read: () => readLatest(path`v1/locks/${name}`),
  version: ({ token }) => token,
  facts: ({ owner, token }) => facts([common('head.owner'), owner], [common('head.token'), token]),
})

export const namespaceSubject = (id: string): Subject<Namespace> => ({
  name: () => t('name.namespace', { name: id }),
  read: () => readLatest(path`v1/namespaces/${id}`),
  isImplicit: ({ implicit = false }) => implicit,
  version: ({ etag }) => etag,
  facts: (namespace) =>
    facts(
      [common('namespaces.name'), namespace.name],
      [common('config.description'), namespace.description],
      [common('namespaces.consistency'), namespace.consistency],
      [t('fact.protected'), t(namespace.protected ? 'fact.yes' : 'fact.no')],
    ),
})

export const serviceSubject = (namespace: string, group: string, name: string): Subject<Service> => ({
  name: () => t('name.service', { name }),
  read: () => readRegistry(path`v1/services/${name}`, { namespace, group }),
  version: ({ etag }) => etag,
  facts: ({ protect_threshold, metadata = {} }) =>
    facts([t('fact.threshold'), protect_threshold], [common('instance.metadata'), formatMetadata(metadata)]),
})

export const userSubject = (name: string): Subject<User> => ({
  name: () => t('name.user', { name }),
  read: () => findLatest('v1/users', name),
  version: ({ etag }) => etag,
  facts: ({ roles, password_fingerprint }) =>
    facts([common('roles.title'), roles.join(', ')], [t('fact.fingerprint'), password_fingerprint]),
})

export const roleSubject = (name: string): Subject<Role> => ({
  name: () => t('name.role', { name }),
  read: () => findLatest('v1/roles', name),
  version: ({ etag }) => etag,
  facts: ({ users, permissions }) =>
    facts(
      [common('roles.holders'), users.join(', ')],
      [common('roles.permissions'), permissions.map(permissionText).join(', ')],
    ),
})

export const tokenSubject = (name: string): Subject<ApiToken> => ({
  name: () => t('name.token', { name }),
  read: () => findLatest('v1/tokens', name),
  version: ({ etag }) => etag,
  facts: ({ role, created_at }) => facts([common('roles.name'), role], [common('tokens.created'), time(created_at)]),
})
