<!-- One publish or approved request, with all of its configs. -->
<script lang="ts">
  import { get, path } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { ChangeSetDetails, Problem } from '../../api/types'
  import ChangedConfig from './ChangedConfig.svelte'
  import Page from '../../components/Page.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import RevertChange from './RevertChange.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import { t } from './change_text'
  import { clock } from '../../lib/clock.svelte'
  import { curl, scope, showCommand, trine } from '../../lib/command.svelte'
  import { ago, time } from '../../lib/format'
  import { link, router } from '../../lib/router.svelte'
  import { t as commonText } from '../../lib/text'

  const INTERVAL_MS = 5000
  /** Each difference takes three requests. Further ones are read on demand. */
  const OPEN_CONFIGS_MAX = 10

  const [revision = ''] = router.route.parts
  const route = path`v1/config-changes/${revision}`
  const loader = new Loader((signal) => get<ChangeSetDetails>(route, {}, signal), INTERVAL_MS)
  const change = $derived(loader.data)

  function refusalText({ code, why }: Problem): string {
    if (code === 'forbidden') return t('revert.forbidden')
    if (why.endsWith('has changed since')) return t('revert.superseded')
    return t('revert.refused', { why })
  }

  // A typed address need not name the namespace, which the frame shows.
  $effect(() => {
    if (change?.configs.every(({ namespace }) => namespace !== router.namespace))
      router.update({ namespace: change.configs[0].namespace })
  })

  showCommand(() => ({ cli: trine('config changes', [], scope()), curl: curl(route) }))
</script>

<Page
  title={t('change.title', { revision })}
  detail={router.namespace}
  up={{ href: link('changes'), text: commonText('nav.changes') }}
>
  {#if loader.problem}<ProblemView problem={loader.problem} retry={loader.reload} />{/if}
  {#if change}
    <div class="summary">
      <dl class="facts">
        {#if change.note}
          <div>
            <dt>{commonText('config.note')}</dt>
            <dd><b>{change.note}</b></dd>
          </div>
        {/if}
        <div>
          <dt>{t('change.author')}</dt>
          <dd>{change.modified_by || '–'}</dd>
        </div>
        <div>
          <dt>{t('change.time')}</dt>
          <dd title={change.modified_at}>
            {time(change.modified_at)} <span class="quiet">{ago(change.modified_at, clock.now)}</span>
          </dd>
        </div>
        <div>
          <dt>{commonText('nav.configs')}</dt>
          <dd>{change.configs.length}</dd>
        </div>
        {#if change.change_request && change.approved_by}
          <div>
            <dt>{t('change.review')}</dt>
            <dd>
              <a href={link('review', [String(change.change_request)])}>
                {commonText('history.approved', { id: change.change_request, user: change.approved_by })}
              </a>
            </dd>
          </div>
        {:else if change.bypass_reason}
          <div>
            <dt>{t('change.review')}</dt>
            <dd class="warn">{commonText('history.bypassed', { reason: change.bypass_reason })}</dd>
          </div>
        {/if}
      </dl>
      <RevertChange {change} />
    </div>
    {#if change.revert_refusal}<p class="lead">{refusalText(change.revert_refusal)}</p>{/if}
    {#each change.configs as config, at (`${config.namespace}/${config.group}/${config.data_id}/${config.gray}`)}
      <ChangedConfig revision={change.revision} {config} startsOpen={at < OPEN_CONFIGS_MAX} />
    {/each}
  {:else if !loader.problem}<Skeleton />{/if}
</Page>

<style>
  .summary {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: var(--s3);
  }
  .lead {
    overflow-wrap: anywhere;
  }
</style>
