<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { ConfigMatch, InstanceMatch, List } from '../api/types'
  import Empty from '../components/Empty.svelte'
  import FilterField from '../components/FilterField.svelte'
  import MaskedText from '../components/MaskedText.svelte'
  import Page from '../components/Page.svelte'
  import Pager from '../components/Pager.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Tabs from '../components/Tabs.svelte'
  import { curl, option, showCommand, trine } from '../lib/command.svelte'
  import { t } from '../lib/environment_text'
  import { stateOf } from '../lib/instances'
  import { link, router } from '../lib/router.svelte'
  import { t as common } from '../lib/text'

  const LIMIT = 25
  const TYPING_MS = 250
  const FIELDS = ['name', 'group', 'tag', 'content'] as const

  const text = $derived(router.route.query.get('text') ?? '')
  const field = $derived(router.route.query.get('in') ?? '')
  const kind = $derived(router.route.query.get('kind') === 'instance' ? 'instance' : 'config')
  const offset = $derived(Number(router.route.query.get('offset')))
  const change = (values: Record<string, string>) => router.update({ offset: '', ...values })

  const results = new Loader(async (signal) => {
    const page = (of: string) => ({ text, offset: of === kind ? offset : 0, limit: LIMIT })
    const configQuery = { ...page('config'), in: field || undefined }
    const instanceQuery = page('instance')
    if (!text) return undefined
    await new Promise((resolve) => setTimeout(resolve, TYPING_MS))
    const [config, instance] = await Promise.all([
      get<List<ConfigMatch>>('v1/config-search', configQuery, signal),
      get<List<InstanceMatch>>('v1/instance-search', instanceQuery, signal),
    ])
    return { config, instance }
  })

  showCommand(() => {
    const only = (kind === 'config' && field) || undefined
    return {
      cli: trine(`${kind} search`, [text], only ? option('--in', only) : []),
      curl: curl(`v1/${kind}-search`, { text, in: only }),
    }
  })
</script>

{#snippet foundConfig({ namespace, group, data_id, gray, change_request, tags, lines, more_lines }: ConfigMatch)}
  <p>
    {#if change_request !== undefined}
      <a href={link('review', [String(change_request)], { namespace })}>
        {data_id} · {t('search.request', { id: change_request })}
      </a>
    {:else if gray !== undefined}
      <a href={link('config', [group, data_id], { namespace, tab: 'gray' })}>
        {data_id} · {t('search.gray', { name: gray })}
      </a>
    {:else}<a href={link('config', [group, data_id], { namespace })}>{data_id}</a>{/if}
    <span class="quiet">{[namespace, group, tags].filter(Boolean).join(' · ')}</span>
  </p>
  {#each lines as line (line.line)}<code>
      <span class="number quiet">{line.line}</span>{line.clipped ? '…' : ''}<MaskedText
        text={line.text}
        secrets={line.secrets}
      />
    </code>{/each}
  {#if more_lines}<small>{t('search.more_lines')}</small>{/if}
{/snippet}

{#snippet foundInstance(instance: InstanceMatch)}
  {const { namespace, group, service, ip, port, metadata, matched_keys } = $derived(instance)}
  {const [tone, health] = $derived(stateOf(instance))}
  <p>
    <a href={link('service', [group, service], { namespace })}>{ip.includes(':') ? `[${ip}]` : ip}:{port}</a>
    <span class="quiet">{namespace} · {group} · {service} ·</span> <span class={tone}>{common(health)}</span>
  </p>
  {#each matched_keys as key (key)}<code>
      {key}=<MaskedText text={metadata[key]} secrets={instance.secrets?.[key]} />
    </code>{/each}
{/snippet}

<Page title={common('nav.search')}>
  <div class="tools">
    <FilterField bind:value={() => text, (text) => change({ text })} label={t('search.text')} keepsSpaces />
    <Tabs
      bind:chosen={() => kind, (kind) => change({ kind })}
      label={t('search.kind')}
      choices={[
        { value: 'config', text: t('search.configs'), count: results.data?.config.count },
        { value: 'instance', text: t('search.instances'), count: results.data?.instance.count },
      ]}
    />
    {#if kind === 'config'}
      <select bind:value={() => field, (field) => change({ in: field })} aria-label={t('search.in')}>
        <option value="">{t('search.in_all')}</option>
        {#each FIELDS as name (name)}
          <option value={name}>{t(`search.in_${name}`)}</option>
        {/each}
      </select>
    {/if}
  </div>
  {#if !text}<p class="lead">{t('search.hint')}</p>
  {:else if results.problem}<ProblemView problem={results.problem} retry={results.reload} />
  {:else if !results.data}<Skeleton />
  {:else if results.data[kind].count === 0}<Empty title={t('search.nothing')} why={t('search.nothing_why')} />
  {:else}
    <ul class="list">
      {#each results.data[kind].items as item (item)}
        <li>
          {#if 'data_id' in item}{@render foundConfig(item)}{:else}{@render foundInstance(item)}{/if}
        </li>
      {/each}
    </ul>
    <Pager
      bind:offset={() => offset, (next) => change({ offset: String(next) })}
      limit={LIMIT}
      total={results.data[kind].count}
    />
  {/if}
</Page>

<style>
  li {
    display: grid;
    gap: var(--s1);
    padding: var(--s2);
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  a {
    margin-right: var(--s2);
    font-weight: 600;
    text-underline-offset: 3px;
  }
  .number {
    display: inline-block;
    min-width: 3ch;
    margin-right: var(--s3);
    text-align: end;
  }
</style>
