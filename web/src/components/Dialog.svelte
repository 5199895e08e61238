<script lang="ts">
  import type { Snippet } from 'svelte'
  import { problemOf } from '../api/client'
  import type { Problem } from '../api/types'
  import { modal } from '../lib/focus'
  import { t } from '../lib/text'
  import InNamespace from './InNamespace.svelte'
  import ProblemView from './ProblemView.svelte'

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

  let problem = $state.raw<Problem>()
  let isBusy = $state(false)

  async function run(event: Event, send = submit) {
    event.preventDefault()
    isBusy = true
    problem = undefined
    try {
      await send?.()
      close()
    } catch (error) {
      problem = problemOf(error)
    } finally {
      isBusy = false
    }
  }
</script>

<dialog class="form" {@attach modal} onclose={close} aria-label={title}>
  <form onsubmit={run}>
    <h2>{title}</h2>
    {#if namespace}<InNamespace id={namespace} />{/if}
    {@render children?.()}
    {#if problem}<ProblemView {problem} />{/if}
    <p class="acts">
      <button class="button {isDangerous ? 'danger' : 'strong'}" disabled={isBusy || isDisabled}>{action}</button>
      {#if force && problem?.status === 409}<button
          class="button danger"
          type="button"
          onclick={(event) => run(event, force.submit)}
        >
          {force.action}
        </button>{/if}
      {#if submit}<button class="button" type="button" onclick={close}>{t('act.cancel')}</button>{/if}
    </p>
  </form>
</dialog>
