<!-- Format, description, tags and application of a config. -->
<script lang="ts">
  import { path } from '../api/client'
  import type { Config } from '../api/types'
  import { CONFIG_TYPES } from '../lib/config_types'
  import { sendChange } from '../lib/review'
  import { router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'

  let { config, close }: { config: Config; close: () => void } = $props()

  // svelte-ignore state_referenced_locally
  let { type, description, tags, app } = $state({ ...config })

  async function submit() {
    const { namespace, group, data_id, md5, content } = config
    const headers = { 'if-match': `"${md5}"` }
    await sendChange(namespace, 'PUT', path`v1/configs/${data_id}`, {
      query: { namespace, group, type, description, tags, app },
      body: content,
      headers,
    })
  }
</script>

<Dialog namespace={router.namespace} title={config.data_id} action={t('act.save')} {submit} {close}>
  <label>
    {t('head.format')}<select bind:value={type}>
      {#each new Set([...CONFIG_TYPES, config.type]) as name (name)}
        <option>{name}</option>
      {/each}
    </select>
  </label>
  <label>{t('config.description')}<input bind:value={description} /></label>
  <label>{t('config.tags')}<input bind:value={tags} placeholder="a,b" /></label>
  <label>{t('head.application')}<input bind:value={app} /></label>
</Dialog>
