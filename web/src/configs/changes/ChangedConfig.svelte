<!-- What a past change did to one config, read from the config's history. -->
<script lang="ts">
  import { get, path } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { ChangeSetConfig, ConfigChange, ConfigHistory } from '../../api/types'
  import { t } from './change_text'
  import { link, router } from '../../lib/router.svelte'
  import Diff from '../../components/Diff.svelte'
  import ProblemView from '../../components/ProblemView.svelte'

  let { revision, config, startsOpen }: { revision: number; config: ChangeSetConfig; startsOpen: boolean } = $props()

  const { namespace, group, data_id, operation, gray, previous_revision } = $derived(config)
  // Props change with each read of the page. Derived values do not, so the history is read once.
  const ownRevision = $derived(revision)
  let isRequested = $state(false)
  const isOpen = $derived(startsOpen || isRequested)

  async function readVersion(wanted: number | undefined, signal: AbortSignal) {
    if (wanted === undefined) return undefined
    const query = { namespace, group, before: wanted + 1, limit: 1, content: true }
    const { changes } = await get<ConfigHistory>(path`v1/configs/${data_id}/history`, query, signal)
    return changes.find((row) => row.revision === wanted && row.gray === gray)
  }

  /** `null` if the history has dropped one of them. */
  async function readVersions(signal: AbortSignal): Promise<{ before?: ConfigChange; after?: ConfigChange } | null> {
    const [own, previous] = await Promise.all([
      readVersion(ownRevision, signal),
      readVersion(previous_revision, signal),
    ])
    if (!own || (operation === 'update' && !previous)) return null
    // The row of a removal contains the removed text.
    return operation === 'delete' ? { before: own } : { before: previous, after: own }
  }

  const versions = new Loader((signal) => (isOpen ? readVersions(signal) : undefined))
  const ownKeys = (version?: ConfigChange) => version?.own_keys?.join(', ') ?? '–'
</script>

<section>
  <div class="tools">
    <h2>
      <a href={link('config', [group, data_id], { namespace, tab: 'history' })}>
        {namespace === router.namespace ? '' : `${namespace}/`}{group}/{data_id}
      </a>
    </h2>
    {#if gray}<span>{t('change.gray', { name: gray })}</span>{/if}
    <span class={operation === 'delete' ? 'bad' : 'quiet'}>{t(`change.${operation}`)}</span>
    {#if config.superseded}<span class="warn">{t('change.superseded')}</span>{/if}
    <span class="grow"></span>
    {#if !isOpen}<button class="button" onclick={() => (isRequested = true)}>{t('change.show')}</button>{/if}
  </div>
  {#if versions.problem}<ProblemView problem={versions.problem} retry={versions.reload} />
  {:else if versions.data}
    {const { before, after } = $derived(versions.data)}
    {#if after && ownKeys(before) !== ownKeys(after)}
      <p>{t('change.own_keys', { before: ownKeys(before), after: ownKeys(after) })}</p>
    {/if}
    <Diff
      config={{ data_id, type: (after ?? before)?.type }}
      before={before?.content ?? ''}
      after={after?.content ?? ''}
    />
  {:else if versions.data === null}<p class="quiet">{t('change.dropped')}</p>{/if}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    padding-top: var(--s4);
    border-top: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
</style>
