<!-- A text whose secret part is not in the document until it is clicked. -->
<script lang="ts">
  import type { Masked } from '../lib/secrets'
  import { t } from '../lib/text'

  let { open, secret }: Masked = $props()

  /** Another secret in the same place is masked again. */
  let revealed = $state('')
</script>

{open}{#if secret.trim() === '' || secret === revealed}{secret}{:else}<button
    type="button"
    title={t('config.reveal')}
    aria-label={t('config.reveal')}
    onclick={() => (revealed = secret)}
  >
    ••••••
  </button>{/if}

<style>
  button:hover {
    text-decoration: underline;
  }
</style>
