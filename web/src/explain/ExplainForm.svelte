<script lang="ts">
  import { get, path } from '../api/client'
  import type { ProvidedInstances } from '../api/types'
  import { past } from '../lib/past.svelte'
  import { link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Tabs from '../components/Tabs.svelte'

  type Kind = 'instance' | 'config' | 'lock'
  let { kind, parts }: { kind: string; parts: string[] } = $props()

  // svelte-ignore state_referenced_locally
  let chosen = $state<Kind>(kind === 'config' || kind === 'lock' ? kind : 'instance')
  // svelte-ignore state_referenced_locally
  let [group, name, address] = $state(
    kind === 'lock'
      ? ['DEFAULT_GROUP', parts[0] ?? '', '']
      : [parts[0] ?? 'DEFAULT_GROUP', parts[1] ?? '', parts[2] ?? ''],
  )

  let cluster = $state('')

  /** The cluster in which the address is listed. For an instance that is gone, only the user knows it. */
  async function findCluster([group, name, address]: string[]): Promise<string> {
    const last = router.route.query.get('cluster') ?? 'DEFAULT'
    const query = { namespace: router.namespace, group, ...past.query }
    // The explanation fails for the same reason, and shows it.
    const listed = await get<ProvidedInstances>(path`v1/services/${name}/instances`, query).catch(() => undefined)
    const plain = address.replace(/[[\]]/g, '')
    const clusters = (listed?.items ?? []).filter(({ ip, port }) => `${ip}:${port}` === plain).map((it) => it.cluster)
    return clusters.includes(last) ? last : (clusters[0] ?? last)
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault()
    const subject = { instance: [group, name, address], config: [group, name], lock: [name] }[chosen].map((part) =>
      part.trim(),
    )
    const parts = [chosen, ...subject]
    if (chosen === 'instance')
      location.hash = link('explain', parts, { cluster: cluster.trim() || (await findCluster(subject)) })
    else location.hash = link('explain', parts)
  }
  const nameLabel = $derived({ instance: t('head.service'), config: 'Data ID', lock: t('head.lock') }[chosen])
</script>

<form onsubmit={submit}>
  <Tabs
    bind:chosen
    label={t('explain.kind')}
    choices={[
      { value: 'instance', text: t('head.instance') },
      { value: 'config', text: t('explain.config') },
      { value: 'lock', text: t('head.lock') },
    ]}
  />
  {#if chosen !== 'lock'}<input
      class="group"
      bind:value={group}
      aria-label={t('head.group')}
      placeholder={t('head.group')}
      required
      spellcheck="false"
    />{/if}
  <input bind:value={name} aria-label={nameLabel} placeholder={nameLabel} required spellcheck="false" />
  {#if chosen === 'instance'}<input
      bind:value={address}
      aria-label={t('explain.address')}
      placeholder="10.0.0.1:8080"
      required
      pattern=".+:\d+"
      spellcheck="false"
    /><input
      class="group"
      bind:value={cluster}
      aria-label={t('head.cluster')}
      placeholder={t('explain.any_cluster')}
      spellcheck="false"
    />{/if}
  <button class="button strong">{t('act.explain')}</button>
  {#if router.namespace !== 'public'}<small>{router.namespace}</small>{/if}
</form>

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s2);
  }
  input {
    height: 32px;
    width: 170px;
    padding: 0 var(--s2);
    border: 1px solid var(--edge);
    border-radius: var(--round);
    background: var(--sheet);
    font: var(--t-row);
  }
  .group {
    width: 150px;
  }
  @media (max-width: 760px) {
    input,
    .group {
      width: 100%;
      height: 40px;
    }
  }
</style>
