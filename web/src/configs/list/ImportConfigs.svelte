<script lang="ts">
  import type { ImportResult } from '../../api/types'
  import { t } from './import_text'
  import { sendChange } from '../review'
  import { router } from '../../lib/router.svelte'
  import { t as common } from '../../lib/text'
  import Dialog from '../../components/Dialog.svelte'

  const POLICIES = [
    ['abort', 'import.abort'],
    ['skip', 'import.skip'],
    ['overwrite', 'import.overwrite'],
  ] as const

  let { close, done }: { close: () => void; done: (result: ImportResult) => void } = $props()

  let files = $state.raw<FileList>()
  let policy = $state('abort')

  async function submit() {
    const written = await sendChange<ImportResult>(router.namespace, 'POST', 'v1/config-archive', () => ({
      query: { namespace: router.namespace, policy },
      body: files![0],
      condition: { checkedBy: 'policy' },
      isLong: true,
    }))
    if (written) done(written.reply!)
  }
</script>

<Dialog namespace={router.namespace} title={t('import.title')} action={common('configs.import')} {submit} {close}>
  <p>{t('import.why', { namespace: router.namespace })}</p>
  <label>{t('import.file')}<br /><input type="file" accept=".zip" bind:files required /></label>
  <fieldset>
    <legend>{t('import.existing')}</legend>
    {#each POLICIES as [value, text] (value)}<label>
        <input type="radio" name="policy" {value} bind:group={policy} />
        {t(text)}
      </label>{/each}
  </fieldset>
</Dialog>

<style>
  fieldset {
    border: 0;
    padding: 0;
  }
  legend {
    font: var(--t-row);
    color: var(--ink-2);
    padding: 0 0 var(--s1);
  }
  fieldset label {
    min-height: 28px;
    color: var(--ink);
  }
</style>
