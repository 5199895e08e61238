<script lang="ts">
  import { untrack } from 'svelte'
  import { get, path } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { Config, ConfigChange, ConfigHistory } from '../../api/types'
  import { clock } from '../../lib/clock.svelte'
  import { type Details, differingDetails } from '../draft.svelte'
  import { ago } from '../../lib/format'
  import { notify } from '../../lib/notice.svelte'
  import { t } from '../../lib/text'
  import { versionBefore } from './versions'
  import Diff from '../../components/Diff.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Tabs from '../../components/Tabs.svelte'

  const LIMIT = 50

  interface Props {
    namespace: string
    group: string
    dataId: string
    current?: Config
    /** Absent if the user may not change the config. */
    restore?: (text: string, key?: string, details?: Details) => void
    hasDraft: boolean
  }
  let { namespace, group, dataId, current, restore, hasDraft }: Props = $props()

  /** Stays the same version when others are published. */
  let change = $state.raw<ConfigChange>()
  let against = $state<'previous' | 'current'>('previous')

  let shown = $state(LIMIT)

  const isFormal = ({ gray }: ConfigChange) => gray === undefined

  /** Reads one version more than is shown or chosen, because each is compared with the one before. */
  const history = new Loader(async (signal) => {
    void current?.revision
    const wanted = shown
    const chosen = untrack(() => change?.revision) ?? Infinity
    const rows: ConfigChange[] = []
    let before: number | undefined
    do {
      const query = { namespace, group, before, limit: LIMIT + 1, content: true }
      const page = await get<ConfigHistory>(path`v1/configs/${dataId}/history`, query, signal)
      rows.push(...page.changes)
      before = page.before
      const versions = rows.filter(isFormal)
      if (versions.length > wanted && versions.at(-1)!.revision < chosen) break
    } while (before !== undefined)
    return { changes: rows, shown: wanted }
  })
  const changes = $derived((history.data?.changes ?? []).filter(isFormal))
  /** The list grows only when the version before its last row has arrived. */
  const listed = $derived(changes.slice(0, history.data?.shown))
  const config = $derived({ data_id: dataId, type: change?.type })
  const previous = $derived(change && versionBefore(changes, change))
  /** The row of a removal contains the removed text. */
  const content = (at?: ConfigChange) => (at?.operation === 'delete' ? '' : at?.content) ?? ''
  const isOldest = $derived(previous === undefined && change?.operation !== 'insert')

  $effect(() => {
    change ??= changes[0]
  })

  /** A content that began as a gray version or a rollout has its note in that earlier row. */
  function noteOf({ note, revision, md5 }: ConfigChange) {
    const earlier = history.data?.changes.find(
      (row) => row.revision < revision && (row.gray === undefined || row.md5 === md5),
    )
    return note ?? (earlier?.gray && earlier.note)
  }

  /** A rollout is reviewed at its start. */
  function reviewOf(row: ConfigChange) {
    const isStart = ({ revision, rollout }: ConfigChange) => revision < row.revision && rollout === 'started'
    const isInherited = row.rollout === 'published' && !row.bypass_reason
    const reviewed = isInherited ? history.data?.changes.find(isStart) : row
    if (reviewed?.approved_by)
      return t('history.approved', { id: reviewed.change_request!, user: reviewed.approved_by })
    return reviewed?.bypass_reason && t('history.bypassed', { reason: reviewed.bypass_reason })
  }

  function restoreVersion({ content, revision, encrypted_data_key, type, description, tags, app }: ConfigChange) {
    // Own keys belong to the environment, not to a version. A deleted config gets those that it had last.
    restore!(content!, encrypted_data_key, { type, description, tags, app, own_keys: changes[0].own_keys })
    notify(t('history.restored', { revision }))
  }
</script>

{#if history.problem}<ProblemView problem={history.problem} retry={history.reload} />{/if}
{#if change}
  <div class="history">
    <ol>
      {#each listed as row (row.revision)}
        {const { revision, modified_at, modified_by, address, operation } = $derived(row)}
        {const note = $derived(noteOf(row))}
        {const review = $derived(reviewOf(row))}
        <li>
          <button onclick={() => (change = row)} aria-pressed={change.revision === revision}>
            <b class="mono">{revision}</b><span>{modified_by || address}</span>
            {#if review}<strong>{review}</strong>{/if}
            {#if note}<q>{note}</q>{/if}
            <small title={modified_at}>
              {ago(modified_at, clock.now)}{#if operation !== 'update'}{' · '}{t(
                  operation === 'insert' ? 'history.created' : 'history.deleted',
                )}{/if}
            </small>
          </button>
        </li>
      {/each}
      {#if changes.length > listed.length}<li>
          <button class="older" onclick={() => (shown = 2 * listed.length)}>{t('history.older')}</button>
        </li>{/if}
    </ol>
    <div class="compare">
      <header>
        <Tabs
          bind:chosen={against}
          label={t('history.against')}
          choices={[
            { value: 'previous', text: t('history.previous') },
            { value: 'current', text: t('history.current') },
          ]}
        />
        <span class="grow"></span>
        {#if current && change.content === current.content && differingDetails(change, current).length === 0}<span
            class="quiet"
          >
            {t('history.is_current', { revision: change.revision })}
          </span>
        {:else if !restore}<span class="quiet">{t('access.reader')}</span>
        {:else if change.content !== undefined}
          {#if hasDraft}<span class="warn">{t('history.replaces')}</span>{/if}
          <button class="button" onclick={() => restoreVersion(change!)}>
            {t('history.restore', { revision: change.revision })}
          </button>
        {/if}
      </header>
      {#if against === 'current'}<Diff {config} before={change.content ?? ''} after={current?.content ?? ''} />
      {:else if isOldest}<p class="quiet">{t('history.oldest')}</p>
        <Diff {config} before="" after={content(change)} />
      {:else}<Diff {config} before={content(previous)} after={content(change)} />{/if}
    </div>
  </div>
{:else if history.data}<p class="quiet">{t('history.no_versions')}</p>
{:else if !history.problem}<Skeleton />{/if}

<style>
  .history {
    display: grid;
    grid-template-columns: 220px minmax(0, 1fr);
    gap: var(--s5);
  }
  li button {
    display: grid;
    grid-template-columns: auto 1fr;
    column-gap: var(--s2);
    width: 100%;
    padding: 7px 10px;
    border-radius: var(--round);
    font: var(--t-row);
  }
  .older {
    text-decoration: underline;
    text-underline-offset: 3px;
  }
  small,
  q,
  strong {
    grid-column: 1 / -1;
    overflow-wrap: anywhere;
  }
  li span {
    text-align: end;
    color: var(--ink-2);
    overflow-wrap: anywhere;
  }
  li button:hover {
    background: var(--hover);
  }
  [aria-pressed='true'] {
    background: var(--pick);
  }
  [aria-pressed='true'] small {
    color: var(--ink-2);
  }
  ol {
    max-height: 70vh;
    overflow: auto;
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s2);
    min-height: 36px;
    margin-bottom: var(--s2);
  }
  @media (max-width: 760px) {
    .history {
      grid-template-columns: minmax(0, 1fr);
    }
    ol {
      max-height: 200px;
    }
  }
</style>
