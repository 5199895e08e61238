<script lang="ts">
  import type { InvalidSyntax } from '../api/types'
  import { t } from '../lib/text'
  import Dialog from '../components/Dialog.svelte'

  let { syntax, submit, close }: { syntax: InvalidSyntax; submit: () => Promise<void>; close: () => void } = $props()

  /** A second Enter must not publish by accident. */
  let isAccepted = $state(false)
</script>

<Dialog
  namespace={syntax.namespace}
  title={t('config.invalid', { ...syntax })}
  action={t('config.publish_invalid')}
  isDangerous
  isDisabled={!isAccepted}
  {submit}
  {close}
>
  <p>{t('config.invalid_at', { ...syntax })}</p>
  <label><input type="checkbox" bind:checked={isAccepted} /> {t('config.invalid_accept')}</label>
</Dialog>
