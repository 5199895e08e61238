<!-- Format, description, tags and application of a config. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { path } from '../../api/client'
  import type { Config } from '../../api/types'
  import { CONFIG_TYPES } from '../config_types'
  import { sendChange } from '../review'
  import { editedFields, Seen } from '../../lib/seen'
  import { configSubject } from '../../lib/subjects'
  import { t } from '../../lib/text'
  import Dialog from '../../components/Dialog.svelte'

  let { config, close }: { config: Config; close: () => void } = $props()

  const opened = untrack(() => config)
  const { namespace, group, data_id } = opened
  const seen = new Seen(configSubject(opened), opened)
  let { type, description, tags, app } = $state({ ...opened })

  function submit() {
    const edited = editedFields(opened, { type, description, tags, app })
    return sendChange(namespace, 'PUT', path`v1/configs/${data_id}`, () => ({
      query: { namespace, group, ...edited, encrypted_data_key: seen.state!.encrypted_data_key },
      body: seen.state!.content,
      condition: seen.condition,
      isDone: () => seen.has(edited),
    }))
  }
</script>

<Dialog {namespace} title={data_id} action={t('act.save')} {submit} {close}>
  <label>
    {t('head.format')}<select bind:value={type}>
      {#each new Set([...CONFIG_TYPES, opened.type]) as name (name)}
        <option>{name}</option>
      {/each}
    </select>
  </label>
  <label>{t('config.description')}<input bind:value={description} /></label>
  <label>{t('config.tags')}<input bind:value={tags} placeholder="a,b" /></label>
  <label>{t('head.application')}<input bind:value={app} /></label>
</Dialog>
