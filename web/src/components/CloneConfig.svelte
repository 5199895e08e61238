<script lang="ts">
  import { live } from '../api/live.svelte'
  import type { Config } from '../api/types'
  import { notify } from '../lib/notice.svelte'
  import { sendChange } from '../lib/review'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'

  let { config, close }: { config: Config; close: () => void } = $props()

  // svelte-ignore state_referenced_locally
  let { namespace, group, data_id } = $state({ ...config })

  async function submit() {
    const { content, type, description, tags, app, encrypted_data_key } = config
    // An empty md5 requires that the config does not exist.
    const written = await sendChange(namespace, 'POST', 'v1/configs', { body: [{ namespace, group, data_id, content, type, description, tags, app, encrypted_data_key, cas_md5: '' }] })
    if (written) notify(t('config.cloned', { name: data_id }))
  }
</script>

<Dialog title={t('config.clone', { name: config.data_id })} action={t('act.clone')} {submit} {close}>
  <label>
    {t('frame.namespace')}
    <select bind:value={namespace}>{#each live.namespaces as { id, name } (id)}<option value={id}>{name === id ? id : `${name} (${id})`}</option>{/each}</select>
  </label>
  <label>{t('head.group')}<input bind:value={group} required spellcheck="false"></label>
  <label>Data ID<input bind:value={data_id} required spellcheck="false"></label>
</Dialog>
