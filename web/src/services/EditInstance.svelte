<script lang="ts">
  import { consoleError, problemOf, type Query } from '../api/client'
  import type { Instance } from '../api/types'
  import { formatMetadata, parseMetadata } from '../lib/metadata'
  import { router } from '../lib/router.svelte'
  import { editedFields } from '../lib/seen'
  import { readRegistry } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'

  let { route, query, instance, close }: { route: string; query: Query; instance: Instance; close: () => void } =
    $props()

  // svelte-ignore state_referenced_locally
  const before = instance
  let weight = $state(before.weight)
  let text = $state(formatMetadata(before.metadata))
  const metadata = $derived(parseMetadata(text))
  let field: HTMLTextAreaElement

  $effect(() => field.setCustomValidity(metadata ? '' : t('instance.metadata_invalid')))

  const patch = (body: object, isDone: (now: Instance) => boolean) =>
    write('PATCH', route, {
      query,
      body,
      condition: { unconditional: 'It names only the values that the user has edited' },
      isDone: () => readRegistry<Instance>(route, query).then((now) => now !== undefined && isDone(now)),
    })

  /** Unchanged values are not sent: they would stay as they are even if the application registers others. */
  async function submit() {
    // The text cannot show every value exactly, so edits are found between two texts.
    const opened = parseMetadata(formatMetadata(before.metadata)) ?? before.metadata
    const typed = metadata!
    const edited = editedFields(opened, typed)
    if (weight !== before.weight) await patch({ weight }, (now) => now.weight === weight)
    const keys = Object.keys(edited)
    if (keys.length > 0)
      await patch({ set_metadata: edited }, (now) => keys.every((key) => now.metadata[key] === edited[key]))
    const kept: string[] = []
    // One at a time, because the server rejects a key that the application registers.
    for (const key of Object.keys(opened).filter((key) => !Object.hasOwn(typed, key))) {
      try {
        await patch({ remove_metadata: [key] }, (now) => !Object.hasOwn(now.metadata, key))
      } catch (error) {
        if (problemOf(error).status !== 409) throw error
        kept.push(key)
      }
    }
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
