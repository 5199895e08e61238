<!-- The change of one config in a change request. -->
<script lang="ts">
  import { session } from '../api/session.svelte'
  import type { ChangeRequest, RequestedChange } from '../api/types'
  import { Draft } from '../lib/draft.svelte'
  import { showInvisible } from '../lib/invisible'
  import { t } from '../lib/review_text'
  import { link } from '../lib/router.svelte'
  import Diff from './Diff.svelte'

  let { request, change }: { request: ChangeRequest; change: RequestedChange } = $props()

  const { group, data_id, before, after } = $derived(change)
  const oldText = $derived(before?.content ?? '')
  const newText = $derived(after?.content ?? '')
  const href = $derived(link('config', [group, data_id], { namespace: request.namespace }))
  const attributes = $derived(
    Object.keys({ ...before?.attributes, ...after?.attributes }).filter(
      (name) => before?.attributes[name] !== after?.attributes[name],
    ),
  )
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
  {#if after && attributes.length > 0}
    <dl class="facts">
      {#each attributes as name (name)}
        <div>
          <dt class="mono">{name}</dt>
          <dd>
            {#if before}<del>{before.attributes[name] ?? '–'}</del> →{/if}
            {after.attributes[name] ?? '–'}
          </dd>
        </div>
      {/each}
    </dl>
  {/if}
  <Diff before={showInvisible(oldText)} after={showInvisible(newText)} />
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
  }
  h3 {
    overflow-wrap: anywhere;
  }
</style>
