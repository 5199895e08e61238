<script lang="ts">
  import { get, path, problemOf } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import { session } from '../../api/session.svelte'
  import type { Config, ConfigListeners, GrayVersion, List, Problem, Rollout } from '../../api/types'
  import { watch } from '../../api/watch'
  import CloneConfig from './CloneConfig.svelte'
  import ConfigConflict from './ConfigConflict.svelte'
  import ConfigDetails from './ConfigDetails.svelte'
  import ConfigFacts from './ConfigFacts.svelte'
  import ConfigHistory from './ConfigHistory.svelte'
  import ConfigPlan from './ConfigPlan.svelte'
  import DeleteConfig from './DeleteConfig.svelte'
  import Diff from '../../components/Diff.svelte'
  import Editor from './Editor.svelte'
  import EditOwnKeys from './EditOwnKeys.svelte'
  import Fold from '../../components/Fold.svelte'
  import GrayVersions from './GrayVersions.svelte'
  import ListenerList from './ListenerList.svelte'
  import Page from '../../components/Page.svelte'
  import PendingRequests from './PendingRequests.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import PromotionDiff from '../PromotionDiff.svelte'
  import PublishGray from './PublishGray.svelte'
  import RequestRollout from './RequestRollout.svelte'
  import RestoredDetails from './RestoredDetails.svelte'
  import RolloutStatus from './RolloutStatus.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Tabs from '../../components/Tabs.svelte'
  import { showCommand } from '../../lib/command.svelte'
  import { typeOf } from '../config_types'
  import { type Details, differingDetails, Draft, type DraftState } from '../draft.svelte'
  import { keepFocus } from '../../lib/focus'
  import { t as keyText } from '../../lib/key_text'
  import { rights } from '../../lib/me.svelte'
  import { notify } from '../../lib/notice.svelte'
  import { configCommand, publishCommand } from '../../lib/page_commands'
  import { needsReview, sendChange } from '../review'
  import { isNews } from '../../lib/rollout'
  import { link, router } from '../../lib/router.svelte'
  import { Seen } from '../../lib/seen'
  import { configSubject } from '../../lib/subjects'
  import { t } from '../../lib/text'

  const INTERVAL_MS = 10_000
  const ROLLOUT_INTERVAL_MS = 3000

  const [group = '', dataId = ''] = router.route.parts
  const namespace = router.namespace
  const query = { namespace, group }
  const route = path`v1/configs/${dataId}`
  /** The namespace from which the user promotes by hand. */
  const source = router.route.query.get('source')

  /** `undefined` before the first answer, `null` if the config does not exist. */
  let config = $state.raw<Config | null>()
  /** Those of the newest version that this page has shown. */
  let lastDetails: Details | undefined
  let readProblem = $state.raw<Problem>()
  let problem = $state.raw<Problem>()
  let tab = $state<'text' | 'changes' | 'history' | 'gray' | 'listeners'>(
    (['history', 'gray'] as const).find((name) => name === router.route.query.get('tab')) ?? 'text',
  )
  let dialog = $state<'clone' | 'delete' | 'details' | 'gray' | 'own'>()
  /** The config at the time when the dialog opened. The dialog stays, even if the config is deleted. */
  let opened = $state.raw<Config>()
  const draft = new Draft(session.user, namespace, group, dataId)
  let note = $state('')
  let sentNote = ''
  let isPublishing = $state(false)

  const mayChange = $derived(rights.mayChangeConfig(group, dataId))
  /** A draft is hidden while its user may not publish it. */
  const own = $derived(mayChange ? draft.current : undefined)

  const type = $derived(
    [own?.restored?.details?.type, config?.type, own?.details?.type, router.route.query.get('type')].find(
      (name) => name && name !== 'unset',
    ) ?? typeOf(dataId),
  )
  const text = $derived(own?.text ?? config?.content ?? '')
  const current = $derived({ md5: config?.md5 ?? '', content: config?.content ?? '' })
  const isOutdated = $derived(own !== undefined && config !== undefined && own.base.md5 !== current.md5)

  $effect(() =>
    watch<Config>(`config:${namespace}/${group}/${dataId}`, route, query, {
      receive: show,
      report: (thrown) => (readProblem = thrown),
    }),
  )
  const listeners = new Loader((signal) => get<ConfigListeners>(`${route}/listeners`, query, signal), INTERVAL_MS)

  /** Gray versions outlive their config. */
  const remaining = new Loader(async (signal) => {
    const isRelevant = config === null && tab !== 'gray'
    return isRelevant ? (await get<List<GrayVersion>>(`${route}/gray`, query, signal)).items : []
  })
  const remainingNames = $derived(remaining.data?.map(({ name }) => name).join(', '))

  /** `null` if the config never had one. */
  const rollout = new Loader(async (signal) => {
    try {
      return await get<Rollout>(`${route}/rollout`, query, signal)
    } catch (error) {
      if (signal.aborted || problemOf(error).status !== 404) throw error
      return null
    }
  }, ROLLOUT_INTERVAL_MS)

  function show(version: Config | undefined) {
    config = version ?? null
    if (!version) return
    const { type, own_keys, description, tags, app } = version
    lastDetails = { type, own_keys, description, tags, app }
    if (draft.settle(version)) confirmPublished()
  }

  function edit(text: string) {
    if (problem?.syntax) problem = undefined
    const base = draft.current?.base ?? current
    // During a publish, a return to the old text is a change, too.
    const isUnchanged = text === base.content && base.md5 !== '' && !isPublishing
    // The config can be deleted while this page is closed.
    const details = { ...lastDetails, ...draft.current?.details }
    draft.set(isUnchanged ? undefined : { ...draft.current, text, base, details })
    if (!draft.current && tab === 'changes') tab = 'text'
  }

  function open(name: typeof dialog) {
    opened = config!
    dialog = name
  }

  function discard() {
    draft.set(undefined)
    note = ''
    void keepFocus()
  }

  /** Ends the draft after its text has become a version or a change request. Text that was typed since then stays. */
  function release(text: string) {
    draft.release(text)
    if (!draft.current) discard()
  }

  function confirmPublished() {
    problem = undefined
    if (note === sentNote || !draft.current) note = ''
    if (tab === 'changes' && !draft.current) tab = 'text'
    void keepFocus()
    notify(t(draft.current ? 'plan.done_partly' : 'plan.done'))
  }

  function restore(text: string, key = '', details?: Details) {
    const kept = draft.current?.details
    draft.set({
      text,
      base: current,
      restored: { text, key, details },
      details: { ...kept, ...lastDetails, ...details },
    })
    tab = 'text'
  }

  function write({ text, base, restored, details }: DraftState) {
    // The key of an encrypted version fits only its unchanged text.
    const encrypted_data_key = restored?.text === text ? restored.key : undefined
    const requested = () => release(text)
    const names = config ? differingDetails(restored?.details, config) : []
    const restoredDetails = Object.fromEntries(names.map((name) => [name, restored?.details?.[name]]))
    const isDone = () =>
      new Seen(configSubject({ ...query, data_id: dataId })).has({ content: text, ...restoredDetails })
    if (!base.md5)
      return sendChange(namespace, 'POST', 'v1/configs', () => ({
        query: { note: note || undefined },
        body: [{ ...details, ...query, data_id: dataId, content: text, type, encrypted_data_key, cas_md5: '' }],
        condition: { checkedBy: 'cas_md5' },
        isDone,
        requested,
      }))
    // The md5 does not cover details. The page shows those of this revision beside the restored ones.
    const version = names.length > 0 && config?.md5 === base.md5 ? config.revision : base.md5
    return sendChange(namespace, 'PUT', route, () => ({
      query: { ...query, ...restoredDetails, encrypted_data_key, note: note || undefined },
      body: text,
      condition: { version },
      isDone,
      requested,
    }))
  }

  /** The stream delivers a new version later. Until then, the next draft would have the wrong base. */
  async function readAgain() {
    // After a failure, the stream still delivers it.
    const version = await get<Config>(route, query).catch(() => undefined)
    if (version && version.revision >= (config?.revision ?? 0)) show(version)
  }

  async function publish() {
    if (!own || isPublishing) return
    const sent = { ...own, sent: own.text }
    draft.set(sent)
    sentNote = note
    isPublishing = true
    problem = undefined
    try {
      if (!(await write(sent))) return
      await readAgain()
      // The draft is still there if somebody else has already replaced the new version.
      draft.release(sent.text)
      confirmPublished()
    } catch (thrown) {
      // Only the config shows whether the write has failed, or only its reply. `ConfigConflict` shows another's version.
      await readAgain()
      if (draft.current?.sent === sent.text) problem = problemOf(thrown)
    } finally {
      isPublishing = false
    }
  }

  function deleted() {
    draft.set(undefined)
    location.hash = link('configs')
  }

  showCommand(() => {
    if (tab !== 'history' && own) return publishCommand(group, dataId, own.base.md5, needsReview(namespace))
    return configCommand(group, dataId, tab === 'history' ? 'history' : 'get')
  })
</script>

<Page
  title={dataId}
  detail="{namespace} · {group}"
  up={{ href: link('configs'), text: t('nav.configs') }}
  fills={tab === 'text'}
>
  {#if readProblem}<ProblemView problem={readProblem} />{/if}
  {#if config !== undefined}
    <div class="tools">
      <Tabs
        bind:chosen={tab}
        label={dataId}
        choices={[
          { value: 'text', text: t('config.text') },
          ...(own ? [{ value: 'changes' as const, text: t('config.changes') }] : []),
          { value: 'history', text: t('service.history') },
          { value: 'gray', text: t('config.gray') },
          { value: 'listeners', text: t('config.listeners'), count: listeners.data?.items.length },
        ]}
      />
      <span class="grow"></span>
      {#if config}
        <div class="acts">
          {#if rights.configsAnywhere}<button class="button" onclick={() => open('clone')}>
              {t('act.clone')}
            </button>{/if}
          {#if mayChange}<button class="button" onclick={() => open('delete')}>{t('act.delete')}</button>{/if}
        </div>
      {/if}
    </div>
    <PendingRequests {namespace} {group} {dataId} />
    {#if rollout.problem}<ProblemView problem={rollout.problem} retry={rollout.reload} />
    {:else if rollout.data && (tab === 'gray' || isNews(rollout.data, config))}
      <RolloutStatus
        rollout={rollout.data}
        listeners={listeners.data?.items}
        {route}
        {query}
        changed={rollout.reload}
      />
    {/if}
    {#if isOutdated && config && own}<ConfigConflict draft={own} {config} change={(state) => draft.set(state)} />{/if}
    {#if isOutdated && !config}<p class="notice">
        <span>{t('config.gone_meanwhile')}</span><button onclick={() => restore(text)}>
          {t('config.create_again')}
        </button>
      </p>{/if}
    {#if !config && remainingNames}<p class="notice">
        <span>{t('gray.remain', { names: remainingNames })}</span><button onclick={() => (tab = 'gray')}>
          {t('gray.show')}
        </button>
      </p>{/if}
    {#if tab === 'text'}
      {#if !config && !own}<p class="lead">{t(mayChange ? 'config.absent' : 'config.none')}</p>{/if}
      {#if source}
        <div class="source">
          <Fold title={keyText('keys.source', { namespace: source })} startsOpen>
            <PromotionDiff from={source} {group} {dataId} target={current.content} />
          </Fold>
        </div>
      {/if}
      <div class="editor-page">
        <Editor {text} {type} label={dataId} isReadOnly={!mayChange} change={edit} save={publish} />
        <aside>
          {#if own}
            <ConfigPlan
              config={{ ...query, data_id: dataId, type }}
              draft={own}
              problem={isOutdated ? undefined : problem}
              bind:note
              {isPublishing}
              {publish}
              publishGray={() => (dialog = 'gray')}
              {discard}
              compare={() => (tab = 'changes')}
            >
              {#if config}<RestoredDetails restored={own.restored?.details} {config} />{/if}
            </ConfigPlan>
          {:else}
            {#if config}<ConfigFacts {config} listeners={listeners.data?.items} />{/if}
            {#if !mayChange}<p class="quiet">{t('access.read_only')}</p>
            {:else if config}<p class="acts">
                <button class="button" onclick={() => open('details')}>{t('config.edit_details')}</button>
                <button class="button" onclick={() => (dialog = 'own')}>{keyText('own.edit')}</button>
              </p>{/if}
          {/if}
        </aside>
      </div>
    {:else if tab === 'changes'}<Diff
        config={{ data_id: dataId, type }}
        before={own?.base.content ?? ''}
        after={text}
      />
    {:else if tab === 'history'}<ConfigHistory
        {namespace}
        {group}
        {dataId}
        current={config ?? undefined}
        restore={mayChange ? restore : undefined}
        hasDraft={own !== undefined}
      />
    {:else if tab === 'gray'}<GrayVersions name={{ ...query, data_id: dataId, type }} config={config ?? undefined} />
    {:else if listeners.problem}<ProblemView problem={listeners.problem} />
    {:else if listeners.data}<ListenerList listeners={listeners.data} />{/if}
  {:else if !readProblem}<Skeleton />{/if}
</Page>

{#if dialog === 'clone'}<CloneConfig config={opened!} close={() => (dialog = undefined)} />{/if}
{#if dialog === 'details'}<ConfigDetails config={opened!} close={() => (dialog = undefined)} />{/if}
{#if dialog === 'own' && config}<EditOwnKeys {config} close={() => (dialog = undefined)} />{/if}
{#if dialog === 'gray' && own && needsReview(namespace)}
  <RequestRollout {route} {query} draft={own} done={release} close={() => (dialog = undefined)} />
{:else if dialog === 'gray' && own}
  <PublishGray
    {route}
    config={{ data_id: dataId, type }}
    {query}
    {note}
    content={own.text}
    done={(text) => {
      release(text)
      tab = 'gray'
    }}
    close={() => (dialog = undefined)}
  />
{/if}
{#if dialog === 'delete'}
  <DeleteConfig
    config={opened!}
    listeners={listeners.data?.items.length ?? 0}
    {deleted}
    close={() => (dialog = undefined)}
  />
{/if}

<style>
  .source {
    max-height: 35%;
    overflow: auto;
  }
  .editor-page {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 300px;
    gap: var(--s6);
    flex: 1 1 0 !important;
    min-height: 300px;
  }
  /* What does not fit, as on a phone, can be scrolled to. */
  :global(#page.fills:has(> .editor-page)) {
    overflow: auto;
  }
  aside {
    display: grid;
    gap: var(--s3);
    align-content: start;
    font: var(--t-row);
    overflow: auto;
  }
  aside :global(.facts) {
    padding-top: var(--s3);
    border-top: 1px solid var(--line);
  }
  @media (max-width: 760px) {
    .editor-page {
      grid-template-columns: minmax(0, 1fr);
      flex: none !important;
    }
  }
</style>
