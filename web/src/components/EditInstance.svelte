<script lang="ts">
  import { send, type Query } from '../api/client'
  import type { Instance } from '../api/types'
  import { formatMetadata, parseMetadata } from '../lib/metadata'
  import { router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'

  let { route, query, instance, close }: { route: string; query: Query; instance: Instance; close: () => void } =
    $props()

  // svelte-ignore state_referenced_locally
  const before = formatMetadata(instance.metadata)
  // svelte-ignore state_referenced_locally
  const weightBefore = instance.weight
  let weight = $state(weightBefore)
  let text = $state(before)
  const metadata = $derived(parseMetadata(text))
  let field: HTMLTextAreaElement

  $effect(() => field.setCustomValidity(metadata ? '' : t('instance.metadata_invalid')))

  /** Unchanged fields are not sent: they would stay as they are even if the application registers other values. */
  async function submit() {
    const body = {
      weight: weight === weightBefore ? undefined : weight,
      metadata: text === before ? undefined : metadata,
    }
    if (body.weight !== undefined || body.metadata) await send('PATCH', route, { query, body })
  }
</script>

<Dialog namespace={router.namespace} title="{instance.ip}:{instance.port}" action={t('act.save')} {submit} {close}>
  <label>{t('head.weight')}<input type="number" bind:value={weight} min="0" max="10000" step="any" required /></label>
  <p>{t('instance.weight_why')}</p>
  <label>
    {t('instance.metadata')}<textarea bind:this={field} bind:value={text} spellcheck="false" placeholder="version=1.4.2"
    ></textarea>
  </label>
  <p>{t('instance.metadata_why')}</p>
</Dialog>
