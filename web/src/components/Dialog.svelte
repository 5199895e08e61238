<script lang="ts">
  import type { Snippet } from 'svelte'
  import { type RequestError, requestError } from '../api/client'
  import { modal } from '../lib/focus'
  import { t } from '../lib/text'
  import Failure from './Failure.svelte'
  import InNamespace from './InNamespace.svelte'

  interface Props {
    title: string
    /** Where the change takes effect. Each dialog about a config or a service names it, here or in its title. */
    namespace?: string
    /** Text of the button that submits the form. */
    action: string
    isDangerous?: boolean
    isDisabled?: boolean
    /** Absent if the dialog only reports something. */
    submit?: () => Promise<unknown>
    /** Offered after the server has refused `submit` as a conflict, below its reason. */
    force?: { action: string; submit: () => Promise<unknown> }
    close: () => void
    children?: Snippet
  }
  let {
    title,
    namespace,
    action,
    isDangerous = false,
    isDisabled = false,
    submit,
    force,
    close,
    children,
  }: Props = $props()

  let error = $state.raw<RequestError>()
  let form: HTMLFormElement
  let isBusy = $state(false)

  async function run(send = submit) {
    if (isBusy) return
    isBusy = true
    error = undefined
    try {
      await send?.()
      close()
    } catch (thrown) {
      error = requestError(thrown)
    } finally {
      isBusy = false
    }
  }

  function onsubmit(event: Event) {
    event.preventDefault()
    void run()
  }
</script>

<dialog class="form" {@attach modal} onclose={close} aria-label={title}>
  <form {onsubmit} bind:this={form}>
    <h2>{title}</h2>
    {#if namespace}<InNamespace id={namespace} />{/if}
    {@render children?.()}
    {#if error}<Failure {error} {action} retry={() => form.requestSubmit()} />{/if}
    <p class="acts">
      <button class="button {isDangerous ? 'danger' : 'strong'}" disabled={isBusy || isDisabled}>{action}</button>
      {#if force && error?.problem.status === 409}<button
          class="button danger"
          type="button"
          onclick={() => run(force.submit)}
        >
          {force.action}
        </button>{/if}
      {#if submit}<button class="button" type="button" onclick={close}>{t('act.cancel')}</button>{/if}
    </p>
  </form>
</dialog>
