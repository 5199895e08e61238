<!-- Protects a namespace, or ends its protection. -->
<script lang="ts">
  import { path } from '../api/client'
  import type { Namespace } from '../api/types'
  import { t } from '../lib/review_text'
  import { Seen } from '../lib/seen'
  import { namespaceSubject } from '../lib/subjects'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'

  let { namespace, close }: { namespace: Namespace; close: () => void } = $props()

  let reason = $state('')
  const route = $derived(path`v1/namespaces/${namespace.id}/protection`)
  const seen = $derived(new Seen(namespaceSubject(namespace.id), namespace))

  const isDone = async () => Boolean((await seen.subject.read())?.protected) !== Boolean(namespace.protected)
</script>

{#if namespace.protected}
  <Dialog
    title={t('review.unprotect_title', { namespace: namespace.id })}
    action={t('review.unprotect')}
    isDangerous
    submit={() => write('DELETE', route, { query: { reason }, condition: seen.condition, isDone })}
    {close}
  >
    <p>{t('review.unprotect_why')}</p>
    <label>{t('review.reason')}<input bind:value={reason} required maxlength="512" /></label>
  </Dialog>
{:else}
  <Dialog
    title={t('review.protect_title', { namespace: namespace.id })}
    action={t('review.protect')}
    submit={() => write('PUT', route, { condition: seen.condition, isDone })}
    {close}
  >
    <p>{t('review.protect_why')}</p>
  </Dialog>
{/if}
