// Something of everything that the console shows, all with the same name, and the pages that show it.

import { type Cluster, PASSWORD } from './cluster'

/** Returns the revision of a change that can be reverted. */
export async function createSubjects(cluster: Cluster, name: string): Promise<number> {
  const scope = `namespace=${name}&group=${name}`
  await cluster.call('PUT', `v1/namespaces/${name}`, { name, description: name })
  for (let port = 80; port < 90; port++) {
    await cluster.register({ namespace: name, group: name, name: 'persistent', address: `10.0.0.2:${port}` })
  }
  await cluster.call('PUT', `v1/services/empty?${scope}`)
  for (const text of [`${name}: 1\n`, `${name}: 2\nurl: ${'x'.repeat(300)}\n`]) {
    await cluster.call(
      'PUT',
      `v1/configs/${name}?${scope}&type=yaml&description=${name}&tags=${name}&app=${name}`,
      text,
    )
  }
  await cluster.call('PUT', `v1/configs/${name}/gray/tag_${name.slice(0, 16)}?${scope}`, { content: `${name}: 3\n` })
  const guard = { service: `${name}@@persistent`, max_unhealthy: 10 }
  await cluster.call('POST', `v1/configs/${name}/rollout?${scope}`, {
    content: `${name}: 4\n`,
    steps: [50, 100],
    interval_ms: 3_600_000,
    guard,
  })
  await cluster.call('PUT', `v1/configs/${name}.old?${scope}`, name)
  await cluster.call('DELETE', `v1/configs/${name}.old?${scope}`)
  const { revision } = await cluster.call('PUT', `v1/configs/${name}.new?${scope}&note=${name}`, name)
  await cluster.call('PUT', `v1/locks/${name}`, { owner: name, ttl_ms: 600_000 })
  await cluster.call('PUT', `v1/cache/keys/${name}`, { value: name, ttl_ms: 600_000 })
  await cluster.call('PUT', `v1/users/${name}`, { password: PASSWORD })
  await cluster.call('PUT', `v1/roles/${name}/users/${name}`)
  await cluster.call('PUT', `v1/roles/${name}/permissions?resource=${name}:*:*&action=r`)
  await cluster.call('POST', 'v1/tokens', { name: 'nightly-deploy', role: name, ttl_s: 86_400 })
  await cluster.call('PUT', `v1/namespaces/${name}/protection`)
  await cluster.call('PUT', `v1/configs/${name}?${scope}&description=${name}-2&request=${name}`, `${name}: 5\n`)
  await cluster.call('DELETE', `v1/namespaces/${name}/protection?reason=${name}`)
  await cluster.runApplication(1, { namespace: name, group: name, name, address: '10.0.0.1:80' })
  await cluster.call('PUT', 'v1/namespaces/guarded', { name: `guarded-${name}` })
  await cluster.call('PUT', 'v1/namespaces/guarded/protection')
  return revision
}

/** Address of a page after `#`, and the buttons and tabs to press there. */
export type Place = [hash: string, ...pressed: string[]]

/** Every page in all its parts. New pages and parts belong here: other tests visit all of them. */
export function places(name: string, revision: number): Place[] {
  const subject = encodeURIComponent(name)
  const to = (page: string, query = '') => `/${page}?namespace=${subject}${query}`
  const [service, config] = ['service', 'config'].map((page) => to(`${page}/${subject}/${subject}`))
  // Lists of keys spell out invisible characters, so only the beginning of a hostile name appears as it is.
  const key = name.slice(0, 16)
  return [
    [to('')],
    [to('services')],
    [to('services', '&contains=absent')],
    [to('services'), 'New service'],
    ['/services'],
    [service, '10.0.0.1:80'],
    [service, '10.0.0.1:80', 'Drain'],
    [service, '10.0.0.1:80', 'Weight and metadata'],
    [service, '10.0.0.1:80', 'Deregister'],
    [service, 'Subscribers'],
    [service, 'History'],
    [to(`service/${subject}/persistent`), '10.0.0.2:80'],
    [to(`service/${subject}/empty`)],
    [to(`service/${subject}/persistent`, `&at=${new Date().toISOString()}`)],
    [to(`service/${subject}/absent`)],
    [to('configs')],
    [to('configs'), 'New config'],
    [to('configs'), 'Import'],
    ['/configs'],
    [to('search', `&text=${encodeURIComponent(name.slice(0, 16))}`)],
    [to('search', '&text=10.0.0&kind=instance')],
    [to('compare', '&to=public')],
    [to('compare', '&to=public'), 'Select this page', 'Preview promotion'],
    [config],
    [config, 'History'],
    [config, 'Gray release'],
    [config, 'Listeners'],
    [config, 'Roll back'],
    [config, 'Edit own keys'],
    [config, 'Clone'],
    [config, 'Delete'],
    [to(`config/${subject}/absent`)],
    [to('changes')],
    ['/changes?namespace=guarded'],
    [to(`change/${revision}`)],
    [to(`change/${revision}`), 'Revert'],
    [to('reviews')],
    [to('reviews'), 'Closed'],
    [to('review/1')],
    [to('review/1'), 'Withdraw'],
    [to('explain')],
    [to(`explain/instance/${subject}/${subject}/10.0.0.1:80`)],
    [to(`explain/instance/${subject}/${subject}/10.0.0.9:80`)],
    [to(`explain/config/${subject}/${subject}`)],
    [to(`explain/lock/${subject}`)],
    [to('cluster')],
    [to('cluster'), 'Add a node'],
    [to('locks')],
    [to('locks'), name],
    [to('cache')],
    [to('cache'), key],
    [to('cache'), key, 'Change expiry'],
    [to('cache'), key, 'Edit value'],
    [to('cache'), 'Hot keys'],
    [to('cache', '&tab=memory'), key],
    [to('cache', `&tab=memory&prefix=${subject}`)],
    [to('cache', `&cache=${subject}`)],
    [to('cache', '&pattern=absent')],
    [to('deleted')],
    [to('audit')],
    [to('access')],
    [to('access'), name],
    [to('access'), name, 'Give a role'],
    [to('access', `&role=${subject}`), 'Remove'],
    [to('access'), 'nightly-deploy'],
    [to('access'), 'nightly-deploy', 'Revoke'],
    [to('access'), 'New token'],
    [to('access'), 'New namespace'],
    [to(''), 'Search'],
  ]
}
