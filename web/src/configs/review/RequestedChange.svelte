<!-- The change of one config in a change request. -->
<script lang="ts">
  import { session } from '../../api/session.svelte'
  import type { ChangeRequest, RequestedChange } from '../../api/types'
  import { Draft } from '../draft.svelte'
  import { t as keyText } from '../../lib/key_text'
  import { t } from '../../lib/review_text'
  import { link } from '../../lib/router.svelte'
  import { t as common } from '../../lib/text'
  import ChangeReach from '../ChangeReach.svelte'
  import ContentChanges from '../../components/ContentChanges.svelte'
  import Diff from '../../components/Diff.svelte'
  import KeyList from './KeyList.svelte'
  import VisibleText from '../../components/VisibleText.svelte'

  let {
    request,
    change,
    revealsChanges,
  }: { request: ChangeRequest; change: RequestedChange; revealsChanges?: boolean } = $props()

  const { group, data_id, before, after, effect, delivery } = $derived(change)
  const oldText = $derived(before?.content ?? '')
  const newText = $derived(after?.content ?? '')
  const href = $derived(link('config', [group, data_id], { namespace: request.namespace }))
  const attributes = $derived(
    Object.keys({ ...before?.attributes, ...after?.attributes }).filter(
      (name) => before?.attributes[name] !== after?.attributes[name],
    ),
  )
  const marked = $derived(after?.own_keys?.filter((key) => !before?.own_keys?.includes(key)) ?? [])
  const unmarked = $derived(before?.own_keys?.filter((key) => !after?.own_keys?.includes(key)) ?? [])
  const draft = $derived(new Draft(session.user, request.namespace, group, data_id))

  /** A request cannot be edited, so its author starts a new one from its text. */
  function edit() {
    draft.set({ text: newText, base: { md5: before?.md5 ?? '', content: oldText } })
    location.hash = href
  }
</script>

<section>
  <div class="tools">
    <h3><a {href}>{group}/{data_id}</a></h3>
    <span class={after ? 'quiet' : 'bad'}>
      {t(!after ? 'review.deletes' : before ? 'review.updates' : 'review.creates', {
        revision: change.base_revision ?? '',
      })}
    </span>
    {#if change.outdated}<span class="warn">{t('review.changed')}</span>{/if}
    <span class="grow"></span>
    {#if after && request.author === session.user && request.state !== 'approved'}
      <button class="button" onclick={edit}>{t(draft.current ? 'review.edit_replace' : 'review.edit')}</button>
    {/if}
  </div>
  {#if effect?.syntax}
    <p class="invalid bad">
      <b>{t('review.overridden')}</b><br />
      {common('config.invalid', { ...effect.syntax })} · <VisibleText
        text={common('config.invalid_at', { ...effect.syntax })}
      />
    </p>
  {/if}
  {#if oldText !== newText}
    {#if delivery?.superseded}<p class="quiet">{t('review.superseded')}</p>
    {:else if delivery?.listeners === 0}<p>{t('review.no_listener')}</p>
    {:else if delivery}
      <p class={{ warn: delivery.behind > 0 }}>
        {t('review.delivered', { n: delivery.listeners - delivery.behind, of: delivery.listeners })}
      </p>
    {:else if effect && request.state === 'pending'}<ChangeReach {effect} isDeletion={!after} />{/if}
  {/if}
  {#if after && attributes.length + marked.length + unmarked.length > 0}
    <dl class="facts">
      {#each attributes as name (name)}
        <div>
          <dt class="mono">{name}</dt>
          <dd>
            {#if before}<del><VisibleText text={before.attributes[name] ?? '–'} /></del> →{/if}
            <VisibleText text={after.attributes[name] ?? '–'} />
          </dd>
        </div>
      {/each}
      <KeyList title={keyText('own.added')} keys={marked} />
      <KeyList title={keyText('own.removed')} keys={unmarked} />
    </dl>
  {/if}
  {#if effect}
    <ContentChanges before={oldText} after={newText} diff={effect} secrets={change.secrets} {revealsChanges} />
  {:else}<Diff config={{ data_id, type: after?.attributes.type }} before={oldText} after={newText} />{/if}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    padding-top: var(--s3);
    border-top: 1px solid var(--line);
    font: var(--t-row);
    overflow-wrap: anywhere;
  }
  .invalid {
    padding: var(--s2) var(--s4);
    border-radius: var(--round);
    background: var(--bad-wash);
  }
</style>
