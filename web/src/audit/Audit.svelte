<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { AuditRecords } from '../api/types'
  import ExportAudit from './ExportAudit.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Table from '../components/Table.svelte'
  import TimeField from './TimeField.svelte'
  import { t } from '../lib/audit_text'
  import { curl, option, showCommand, trine } from '../lib/command.svelte'
  import { count, time } from '../lib/format'
  import { link, router } from '../lib/router.svelte'
  import { t as commonText } from '../lib/text'

  const FIELDS = [
    ['actor', 'audit.actor'],
    ['address', 'audit.address'],
    ['event', 'audit.action'],
    ['contains', 'audit.resource'],
  ] as const
  const COLUMNS = ['audit.time', 'audit.actor', 'audit.action', 'audit.resource', 'audit.result'] as const
  const RESULTS = ['ok', 'unchanged', 'begun', 'failed', 'denied', 'unknown']
  /** The flag of `trine audit` for each parameter. */
  const FLAGS = {
    actor: '--actor',
    address: '--address',
    event: '--action',
    contains: '--contains',
    result: '--result',
    since: '--since',
    until: '--until',
    before: '--before',
  }

  const value = (name: string) => router.route.query.get(name) ?? ''

  /** The values of `before` on the way to this page. The server pages only towards older records. */
  let newerPages = $state<string[]>([])

  function search(name: string, text: string) {
    newerPages = []
    router.update({ before: '', [name]: text })
  }

  function showOlder(before: string) {
    // The button stays until the next page has arrived.
    if (before === value('before')) return
    newerPages.push(value('before'))
    router.update({ before })
  }

  const used = $derived(Object.entries(FLAGS).filter(([name]) => value(name)))
  const query = $derived(Object.fromEntries(used.map(([name]) => [name, value(name)])))
  const records = new Loader((signal) => get<AuditRecords>('v1/audit', query, signal))

  function showNewest() {
    search('before', '')
    records.reload()
  }

  showCommand(() => ({
    cli: trine(
      'audit',
      [],
      used.flatMap(([name, flag]) => option(flag, value(name))),
    ),
    curl: curl('v1/audit', query),
  }))
</script>

<Page title={t('audit.title')} up={{ href: link('access'), text: commonText('nav.access') }}>
  <div class="tools">
    {#each FIELDS as [name, label] (name)}
      <label class="field">
        <input
          type="search"
          bind:value={() => value(name), (text) => search(name, text)}
          placeholder={t(label)}
          aria-label={t(label)}
          spellcheck="false"
        />
      </label>
    {/each}
    <select bind:value={() => value('result'), (text) => search('result', text)} aria-label={t('audit.result')}>
      <option value="">{t('audit.all')}</option>
      {#each RESULTS as result (result)}
        <option>{result}</option>
      {/each}
    </select>
  </div>
  <div class="tools">
    <TimeField label={t('audit.since')} value={value('since')} change={(time) => search('since', time)} />
    <TimeField label={t('audit.until')} value={value('until')} change={(time) => search('until', time)} />
    <span class="grow"></span>
    <ExportAudit {query} />
  </div>
  {#if records.problem}
    <ProblemView problem={records.problem} retry={records.reload} />
  {:else if records.data}
    {const { items, next } = $derived(records.data)}
    {#if items.length}
      <Table kind="audit" label={t('audit.title')} columns={COLUMNS.map((key) => ({ text: t(key) }))}>
        {#each items as record (record.id)}
          <Row>
            {#snippet name()}<time datetime={record.at} title="{record.at} {record.node}">
                {time(record.at)}
              </time>{/snippet}
            <span role="cell">{record.actor || '–'} <span class="quiet mono">{record.address}</span></span>
            <span role="cell" class="mono">{record.action}</span>
            <span role="cell"><bdi class="mono">{record.resource}</bdi> <bdi class="quiet">{record.detail}</bdi></span>
            <span role="cell" class={{ warn: ['failed', 'denied'].includes(record.result) }}>
              {record.result}{record.count > 1 ? ` ×${count(record.count)}` : ''}
            </span>
          </Row>
        {/each}
      </Table>
    {:else}<p class="quiet">{t('audit.empty')}</p>{/if}
    <div class="tools">
      <button class="button" onclick={showNewest}>{t('audit.newest')}</button>
      {#if newerPages.length > 0}<button class="button" onclick={() => router.update({ before: newerPages.pop()! })}>
          {t('audit.newer')}
        </button>{/if}
      {#if next}<button class="button" onclick={() => showOlder(String(next))}>
          {t('audit.older')}
        </button>{/if}
    </div>
  {:else}<Skeleton />{/if}
</Page>

<style>
  .field {
    flex: 1 1 140px;
    min-width: 0;
  }
  :global(.audit .line) {
    grid-template-columns: 150px minmax(0, 1fr) minmax(0, 1fr) minmax(0, 2fr) 110px;
    padding-block: var(--s1);
  }
  :global(.audit .line > span) {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  @media (max-width: 760px) {
    :global(.audit .line) {
      grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
    }
  }
</style>
