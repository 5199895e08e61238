<!-- Asks for the note of a change request, or for an administrator's reason to bypass the review. -->
<script lang="ts">
  import type { Query } from '../api/client'
  import { rights } from '../lib/me.svelte'
  import { t } from '../lib/review_text'
  import Dialog from '../components/Dialog.svelte'

  interface Props {
    namespace: string
    note: string
    remark: string
    isBypassOnly: boolean
    submit: (choice: Query) => Promise<unknown>
    close: () => void
  }
  let { namespace, note, remark, isBypassOnly, submit, close }: Props = $props()

  let text = $derived(note)
  let isBypass = $derived(isBypassOnly)
  const suffix = $derived(remark && !isBypass ? ` | ${remark}` : '')
  const maxlength = $derived(512 - suffix.length)
  const isPossible = $derived(!isBypassOnly || rights.isAdmin)
</script>

<Dialog
  title={t(isBypass ? 'review.bypass_title' : 'review.request_title', { namespace })}
  action={t(isBypass ? 'review.bypass_action' : 'review.submit')}
  isDangerous={isBypass}
  isDisabled={!isPossible}
  submit={() => submit(isBypass ? { bypass: text } : { request: text.trim() ? text + suffix : text })}
  {close}
>
  {#if isBypassOnly}<p>{t('review.bypass_only')}</p>{/if}
  {#if isPossible}
    <p>{t(isBypass ? 'review.bypass_why' : 'review.request_why')}</p>
    <label>{t(isBypass ? 'review.reason' : 'review.note')}<input bind:value={text} required {maxlength} /></label>
    {#if suffix}<p class="remark">{t('review.remark', { remark })}</p>{/if}
  {/if}
  {#if rights.isAdmin && !isBypassOnly}<label>
      <input type="checkbox" bind:checked={isBypass} />
      {t('review.bypass')}
    </label>{/if}
</Dialog>

<style>
  .remark {
    overflow-wrap: anywhere;
  }
  /* This dialog is a child of the body, and takes the place of one that has led to it. */
  :global(body:has(> dialog[open]) main dialog) {
    visibility: hidden;
  }
</style>
