<script lang="ts">
  import { path } from '../api/client'
  import { live } from '../api/live.svelte'
  import type { Namespace } from '../api/types'
  import { rights } from '../lib/me.svelte'
  import { t as reviewText } from '../lib/review_text'
  import { DEFAULT_NAMESPACE } from '../lib/router.svelte'
  import { editedFields, Seen } from '../lib/seen'
  import { namespaceSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'
  import NamespaceProtection from './NamespaceProtection.svelte'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  let open = $state('')
  let dialog = $state<'create' | 'edit' | 'floor' | 'protection' | 'delete'>()
  /** The namespace at the time when the dialog opened. */
  let opened = $state.raw<Namespace>()
  const seen = $derived(opened && new Seen(namespaceSubject(opened.id), opened))
  const route = $derived(opened && path`v1/namespaces/${opened.id}`)

  function show(name: typeof dialog, namespace: Namespace) {
    opened = { ...namespace }
    dialog = name
  }

  const close = () => (dialog = undefined)

  function create(id: string, name: string, description: string) {
    const absent = new Seen(namespaceSubject(id))
    const body = { name: name || id, description }
    return write('PUT', path`v1/namespaces/${id}`, {
      body,
      condition: absent.condition,
      isDone: () => absent.has(body),
    })
  }

  function save(name: string, description: string) {
    const body = editedFields(opened!, { name: name || opened!.id, description })
    return write('PUT', route!, { body, condition: seen!.condition, isDone: () => seen!.has(body) })
  }

  const saveFloor = (consistency: string) =>
    write('PUT', `${route}/consistency`, {
      body: { consistency: consistency || 'default' },
      condition: seen!.condition,
      isDone: async () => ((await seen!.subject.read())?.consistency ?? '') === consistency,
    })

  const remove = (reason?: string, force?: true) =>
    write('DELETE', route!, { query: { force, reason }, condition: seen!.condition, isDone: seen!.isGone })
</script>

<div class="tools">
  <h2>{t('namespaces.title')}</h2>
  <span class="grow"></span>
  {#if rights.isAdmin}<button class="button" onclick={() => (dialog = 'create')}>{t('namespaces.new')}</button>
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
          <button class="button" onclick={() => show('floor', namespace)}>
            {t('namespaces.consistency')}
          </button>
          <button class="button" onclick={() => show('protection', namespace)}>
            {reviewText(namespace.protected ? 'review.unprotect' : 'review.protect')}
          </button>
          {#if namespace.id !== DEFAULT_NAMESPACE}
            <button class="button" onclick={() => show('edit', namespace)}>{t('act.edit')}</button>
            <button class="button" onclick={() => show('delete', namespace)}>{t('act.delete')}</button>
          {/if}
        </div>
      </div>
    {/if}
  {/each}
</Table>

{#if dialog === 'create' || dialog === 'edit'}
  {const edited = $derived(dialog === 'edit' ? opened : undefined)}
  {let id = $state('')}
  {let name = $derived(edited?.name ?? '')}
  {let description = $derived(edited?.description ?? '')}
  <Dialog
    title={edited?.id ?? t('namespaces.new')}
    action={t(edited ? 'act.save' : 'act.create')}
    submit={() => (edited ? save(name, description) : create(id, name, description))}
    {close}
  >
    {#if !edited}<label>ID<input bind:value={id} required spellcheck="false" placeholder="prod" /></label>{/if}
    <label>{t('namespaces.name')}<input bind:value={name} /></label>
    <label>{t('config.description')}<input bind:value={description} /></label>
  </Dialog>
{:else if dialog === 'protection'}<NamespaceProtection namespace={opened!} {close} />
{:else if dialog === 'floor'}
  {let consistency = $derived(opened!.consistency ?? '')}
  <Dialog title={opened!.id} action={t('act.save')} submit={() => saveFloor(consistency.trim())} {close}>
    <label>
      {t('namespaces.consistency')}<input bind:value={consistency} spellcheck="false" placeholder="auto(2s,50ms)" />
    </label>
    <p class="quiet">{t('namespaces.consistency_why')}</p>
  </Dialog>
{:else if dialog === 'delete'}
  {let reason = $state<string>()}
  <Dialog
    title={t('config.delete', { name: opened!.id })}
    action={t('act.delete')}
    isDangerous
    submit={() => remove(reason)}
    force={{ action: t('namespaces.delete_force'), submit: () => remove(reason, true) }}
    {close}
  >
    <p>{t('namespaces.delete_why')}</p>
    {#if opened!.protected}<label>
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
