<script lang="ts">
  import { consoleError, send, type Query } from '../api/client'
  import type { Instance } from '../api/types'
  import { formatMetadata, parseMetadata } from '../lib/metadata'
  import { router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'

  let { route, query, instance, close }: { route: string; query: Query; instance: Instance; close: () => void } =
    $props()

  // svelte-ignore state_referenced_locally
  let before = instance
  let weight = $state(before.weight)
  let text = $state(formatMetadata(before.metadata))
  const metadata = $derived(parseMetadata(text))
  let field: HTMLTextAreaElement

  $effect(() => field.setCustomValidity(metadata ? '' : t('instance.metadata_invalid')))

  /** Unchanged fields are not sent: they would stay as they are even if the application registers other values. */
  async function submit() {
    const body = {
      weight: weight === before.weight ? undefined : weight,
      metadata: text === formatMetadata(before.metadata) ? undefined : metadata,
    }
    if (body.weight === undefined && !body.metadata) return
    const removed = Object.keys(before.metadata).filter((key) => !Object.hasOwn(body.metadata ?? before.metadata, key))
    before = (await (await send('PATCH', route, { query, body })).json()) as Instance
    // Only the result shows which keys the application has registered.
    const kept = removed.filter((key) => Object.hasOwn(before.metadata, key))
    if (kept.length > 0)
      throw consoleError(t('instance.metadata_kept', { keys: kept.join(', ') }), t('instance.metadata_kept_why'))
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
