<!-- The button that undoes a whole change. In a protected namespace, it leads into one change request. -->
<script lang="ts">
  import type { ChangeSetDetails } from '../../api/types'
  import { t } from './change_text'
  import { notify } from '../../lib/notice.svelte'
  import { needsReview, sendChange } from '../review'
  import { link } from '../../lib/router.svelte'
  import Dialog from '../../components/Dialog.svelte'
  import InNamespace from '../../components/InNamespace.svelte'
  import NoteField from '../NoteField.svelte'

  let { change }: { change: ChangeSetDetails } = $props()

  const { revision } = $derived(change)
  const configs = $derived(change.configs.filter(({ gray }) => !gray))
  const created = $derived(configs.filter(({ operation }) => operation === 'insert').length)
  const namespaces = $derived([...new Set(configs.map(({ namespace }) => namespace))])
  const reviewed = $derived(namespaces.find(needsReview))

  let isConfirming = $state(false)
  const proposedNote = $derived(t('revert.note', { revision }))

  function begin() {
    // The dialog of a change request is confirmation enough.
    if (reviewed) void revert(proposedNote)
    else isConfirming = true
  }

  async function revert(note: string) {
    const route = `v1/config-changes/${revision}/revert`
    const written = await sendChange(reviewed ?? namespaces[0], 'POST', route, () => ({
      query: { note: note || undefined },
      condition: { checkedBy: 'the revision in the path' },
    }))
    if (!written) return
    notify(t('revert.done', { revision }))
    location.hash = link('changes')
  }
</script>

<button class="button strong" disabled={change.revert_refusal !== undefined} onclick={begin}>
  {t('revert.action')}
</button>

{#if isConfirming}
  {let note = $derived(proposedNote)}
  <Dialog
    title={t('revert.title', { revision })}
    action={t('revert.action')}
    isDangerous
    submit={() => revert(note)}
    close={() => (isConfirming = false)}
  >
    {#each namespaces as id (id)}<InNamespace {id} />{/each}
    {#if configs.length > created}<p>{t('revert.restores', { n: configs.length - created })}</p>{/if}
    {#if created > 0}<p>{t('revert.deletes', { n: created })}</p>{/if}
    <NoteField bind:value={note} />
  </Dialog>
{/if}
