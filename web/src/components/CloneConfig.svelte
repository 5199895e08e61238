<script lang="ts">
  import { get, path, problemOf } from '../api/client'
  import { live } from '../api/live.svelte'
  import type { Config } from '../api/types'
  import { notify } from '../lib/notice.svelte'
  import { needsReview, sendChange } from '../lib/review'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'
  import Diff from './Diff.svelte'
  import NoteField from './NoteField.svelte'

  let { config, close }: { config: Config; close: () => void } = $props()

  // svelte-ignore state_referenced_locally
  let { namespace, group, data_id } = $state({ ...config })
  let note = $state('')
  /** The config in the target's place, which the user can choose to replace. */
  let existing = $state.raw<Config>()

  /** Without `replaced`, the target must not exist. */
  async function publish(replaced?: Config) {
    const { content, type, description, tags, app, encrypted_data_key } = config
    const body = [
      {
        namespace,
        group,
        data_id,
        content,
        type,
        description,
        tags,
        app,
        encrypted_data_key,
        cas_md5: replaced?.md5 ?? '',
      },
    ]
    if (await sendChange(namespace, 'POST', 'v1/configs', { query: { note: note || undefined }, body }))
      notify(t('config.cloned', { name: data_id }))
  }

  async function submit() {
    try {
      existing = await get<Config>(path`v1/configs/${data_id}`, { namespace, group })
    } catch (error) {
      // A user may be allowed to create a config, but not to read it.
      if (![403, 404].includes(problemOf(error).status)) throw error
      await publish()
    }
  }
</script>

{#if !existing}
  <Dialog
    title={t('config.clone', { name: config.data_id })}
    action={t('act.clone')}
    {submit}
    close={() => existing || close()}
  >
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
{:else}
  <Dialog
    title={t('config.clone', { name: config.data_id })}
    {namespace}
    action={t('config.replace')}
    isDangerous
    submit={() => publish(existing).then(close)}
    close={() => (existing = undefined)}
  >
    <p>{t('config.clone_exists', { name: data_id, namespace })}</p>
    <Diff {config} before={existing.content} after={config.content} />
  </Dialog>
{/if}
