// The data of a whole team: 4 namespaces, 1,080 configs, 1,100 instances and 26 users.

import type { Cluster } from './cluster'

export const ENVIRONMENTS = ['mall-dev', 'mall-prod', 'mall-staging', 'mall-test']
const GROUPS = ['ORDER', 'PAY', 'STOCK', 'USER', 'WEB']
const CONFIGS_PER_GROUP = 54
const SERVICES_PER_GROUP = 11
const INSTANCES_PER_SERVICE = 5
const DEVELOPERS_PER_GROUP = 5
const WRITERS = 16
/** Of `PASSWORD`, with the lowest cost, so that creating a user takes no time. */
const PASSWORD_HASH = '$2a$04$abcdefghijklmnopqrstuuI9PfRwgw7/SNsFBdjFkCCyLmbDzYlX.'
/** Instances stay healthy for a day without heartbeats. */
export const LASTING = { 'preserved.heart.beat.timeout': '86400000', 'preserved.ip.delete.timeout': '86400000' }

const numbers = (length: number) => Array.from({ length }, (_, index) => index + 1)

/** Configs are named like `order-7.yaml`, services like `order-7`, and users like `order-dev-1`. `courier` has only `mall-prod:ORDER:*`. */
export async function createTeam(cluster: Cluster) {
  await Promise.all(ENVIRONMENTS.map((id) => cluster.call('PUT', `v1/namespaces/${id}`, { name: id })))
  const jobs = [() => createRole(cluster, 'shipping', ['courier'], { 'mall-prod:ORDER:*': 'rw' })]
  for (const group of GROUPS) {
    const team = group.toLowerCase()
    const users = numbers(DEVELOPERS_PER_GROUP).map((number) => `${team}-dev-${number}`)
    const permissions = {
      'mall-dev:*:*': 'rw',
      'mall-test:*:*': 'rw',
      'mall-staging:*:*': 'r',
      [`mall-prod:${group}:*`]: 'r',
    }
    jobs.push(() => createRole(cluster, `${team}-team`, users, permissions))
    for (const namespace of ENVIRONMENTS)
      jobs.push(
        () => createConfigs(cluster, namespace, group),
        () => createInstances(cluster, namespace, group),
      )
  }
  const work = async () => {
    while (jobs.length > 0) await jobs.pop()!()
  }
  await Promise.all(numbers(WRITERS).map(work))
}

async function createRole(cluster: Cluster, role: string, users: string[], permissions: Record<string, string>) {
  for (const user of users) {
    await cluster.call('PUT', `v1/users/${user}`, { password_hash: PASSWORD_HASH })
    await cluster.call('PUT', `v1/roles/${role}/users/${user}`)
  }
  for (const [resource, action] of Object.entries(permissions)) {
    await cluster.call('PUT', `v1/roles/${role}/permissions?${new URLSearchParams({ resource, action })}`)
  }
}

async function createConfigs(cluster: Cluster, namespace: string, group: string) {
  const config = (number: number) => {
    const content = `server:\n  port: ${8000 + number}\ndatabase:\n  host: mysql.${namespace}.internal\n  connections: 20\n`
    return { namespace, group, data_id: `${group.toLowerCase()}-${number}.yaml`, type: 'yaml', content }
  }
  await cluster.call('POST', 'v1/configs', numbers(CONFIGS_PER_GROUP).map(config))
}

async function createInstances(cluster: Cluster, namespace: string, group: string) {
  const network = `127.${ENVIRONMENTS.indexOf(namespace) + 1}.${GROUPS.indexOf(group)}`
  for (const service of numbers(SERVICES_PER_GROUP)) {
    const route = `v1/services/${group.toLowerCase()}-${service}/instances?${new URLSearchParams({ namespace, group })}`
    for (const host of numbers(INSTANCES_PER_SERVICE))
      await cluster.call('POST', route, { ip: `${network}.${host}`, port: 8000 + service, metadata: LASTING })
  }
}
