<script lang="ts">
  import { path, send } from '../api/client'
  import { live } from '../api/live.svelte'
  import type { Namespace } from '../api/types'
  import { rights } from '../lib/me.svelte'
  import { t as reviewText } from '../lib/review_text'
  import { DEFAULT_NAMESPACE } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'
  import NamespaceProtection from './NamespaceProtection.svelte'
  import Row from './Row.svelte'
  import Table from './Table.svelte'

  const NEW: Namespace = { id: '', name: '', description: '' }

  let edited = $state<Namespace>()
  let isNew = $state(false)
  let floor = $state<{ id: string; consistency: string }>()
  let removed = $state.raw<Namespace>()
  let protection = $state.raw<Namespace>()
  let open = $state('')

  function edit(namespace: Namespace, asNew = false) {
    edited = { ...namespace }
    isNew = asNew
  }

  async function save() {
    const { id, name, description } = edited!
    await send('PUT', path`v1/namespaces/${id}`, { body: { name: name || id, description } })
  }

  const saveFloor = () =>
    send('PUT', path`v1/namespaces/${floor!.id}/consistency`, {
      body: { consistency: floor!.consistency.trim() || 'default' },
    })

  const remove = (reason?: string, force?: true) =>
    send('DELETE', path`v1/namespaces/${removed!.id}`, { query: { force, reason } })
</script>

<div class="tools">
  <h2>{t('namespaces.title')}</h2>
  <span class="grow"></span>
  {#if rights.isAdmin}<button class="button" onclick={() => edit(NEW, true)}>{t('namespaces.new')}</button>
  {:else}<span class="quiet">{t('namespaces.read_only')}</span>{/if}
</div>
<Table
  kind="namespaces"
  label={t('namespaces.title')}
  columns={[
    { text: 'ID' },
    { text: t('namespaces.name') },
    { text: t('config.description') },
    { text: t('namespaces.consistency') },
  ]}
>
  {#each live.namespaces as namespace (namespace.id)}
    <Row
      onclick={!rights.isAdmin ? undefined : () => (open = open === namespace.id ? '' : namespace.id)}
      isOpen={open === namespace.id}
    >
      {#snippet name()}<span class="mono">{namespace.id}</span>{/snippet}
      <span role="cell">
        {namespace.name}
        {#if namespace.protected}<span class="quiet">· {reviewText('review.protected')}</span>{/if}
      </span>
      <span role="cell" class="quiet">{namespace.description}</span>
      <span role="cell" class="mono">{namespace.consistency ?? ''}</span>
    </Row>
    {#if open === namespace.id}
      <div class="detail" role="row">
        <div class="acts" role="cell">
          <button
            class="button"
            onclick={() => (floor = { id: namespace.id, consistency: namespace.consistency ?? '' })}
          >
            {t('namespaces.consistency')}
          </button>
          <button class="button" onclick={() => (protection = namespace)}>
            {reviewText(namespace.protected ? 'review.unprotect' : 'review.protect')}
          </button>
          {#if namespace.id !== DEFAULT_NAMESPACE}
            <button class="button" onclick={() => edit(namespace)}>{t('act.edit')}</button>
            <button class="button" onclick={() => (removed = namespace)}>{t('act.delete')}</button>
          {/if}
        </div>
      </div>
    {/if}
  {/each}
</Table>

{#if edited}
  <Dialog
    title={isNew ? t('namespaces.new') : edited.id}
    action={isNew ? t('act.create') : t('act.save')}
    submit={save}
    close={() => (edited = undefined)}
  >
    {#if isNew}<label>ID<input bind:value={edited.id} required spellcheck="false" placeholder="prod" /></label>{/if}
    <label>{t('namespaces.name')}<input bind:value={edited.name} /></label>
    <label>{t('config.description')}<input bind:value={edited.description} /></label>
  </Dialog>
{/if}
{#if protection}<NamespaceProtection namespace={protection} close={() => (protection = undefined)} />{/if}
{#if floor}
  <Dialog title={floor.id} action={t('act.save')} submit={saveFloor} close={() => (floor = undefined)}>
    <label>
      {t('namespaces.consistency')}<input
        bind:value={floor.consistency}
        spellcheck="false"
        placeholder="auto(2s,50ms)"
      />
    </label>
    <p class="quiet">{t('namespaces.consistency_why')}</p>
  </Dialog>
{/if}
{#if removed}
  {let reason = $state<string>()}
  <Dialog
    title={t('config.delete', { name: removed.id })}
    action={t('act.delete')}
    isDangerous
    submit={() => remove(reason)}
    force={{ action: t('namespaces.delete_force'), submit: () => remove(reason, true) }}
    close={() => (removed = undefined)}
  >
    <p>{t('namespaces.delete_why')}</p>
    {#if removed.protected}<label>
        {reviewText('review.reason')}<input bind:value={reason} required maxlength="512" />
      </label>{/if}
  </Dialog>
{/if}

<style>
  :global(.namespaces .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) minmax(0, 2fr) minmax(0, 1fr);
  }
  .detail {
    padding: var(--s3) var(--s2);
    border-bottom: 1px solid var(--line);
    background: var(--paper);
  }
  @media (max-width: 760px) {
    :global(.namespaces .line) {
      grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
    }
    :global(.namespaces .line > :nth-child(n + 3)) {
      display: none;
    }
  }
</style>
