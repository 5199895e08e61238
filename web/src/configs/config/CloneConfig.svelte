<script lang="ts">
  import { untrack } from 'svelte'
  import { path } from '../../api/client'
  import { live } from '../../api/live.svelte'
  import type { Config } from '../../api/types'
  import { notify } from '../../lib/notice.svelte'
  import { needsReview, sendChange } from '../review'
  import { Seen } from '../../lib/seen'
  import { configSubject } from '../../lib/subjects'
  import { t } from '../../lib/text'
  import Dialog from '../../components/Dialog.svelte'
  import NoteField from '../NoteField.svelte'

  let { config, close }: { config: Config; close: () => void } = $props()

  const source = untrack(() => config)
  const { content, type, description, tags, app, encrypted_data_key } = source
  let { namespace, group, data_id } = $state({ ...source })
  let note = $state('')

  const target = $derived(new Seen(configSubject({ namespace, group, data_id }), undefined, content))

  async function submit() {
    if (needsReview(namespace)) await target.checkIsNew()
    const details = { type, description, tags, app, encrypted_data_key }
    const written = await sendChange(namespace, 'PUT', path`v1/configs/${data_id}`, () => ({
      query: { namespace, group, ...details, note: note || undefined },
      body: content,
      condition: target.condition,
      isDone: () => target.has({ content, ...details }),
    }))
    if (written) notify(t('config.cloned', { name: data_id }))
  }
</script>

<Dialog title={t('config.clone', { name: source.data_id })} action={t('act.clone')} {submit} {close}>
  <label>
    {t('frame.namespace')}
    <select bind:value={namespace}>
      {#each live.namespaces as { id, name } (id)}
        <option value={id}>{name === id ? id : `${name} (${id})`}</option>
      {/each}
    </select>
  </label>
  <label>{t('head.group')}<input bind:value={group} required spellcheck="false" /></label>
  <label>Data ID<input bind:value={data_id} required spellcheck="false" /></label>
  {#if !needsReview(namespace)}<NoteField bind:value={note} />{/if}
</Dialog>
