<!-- Confirms a change that takes access away. It first shows the instances that end, and afterwards the nodes that lag behind. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { get, type Query } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Registrations, RevocationResult } from '../api/types'
  import { t } from '../lib/text'
  import Dialog from './Dialog.svelte'
  import ProblemView from './ProblemView.svelte'

  interface Props {
    title: string
    action: string
    /** What is revoked, as a query of `v1/registrations`. */
    revoked: Query
    submit: () => Promise<Response>
    close: () => void
    children?: Snippet
  }
  let { title, action, revoked, submit, close, children }: Props = $props()

  let unconfirmed = $state.raw<string[]>([])

  const affected = new Loader((signal) =>
    get<Registrations>('v1/registrations', { ...revoked, node: undefined }, signal),
  )
  const { items, omitted, silent } = $derived<Registrations>(affected.data ?? { items: [], omitted: 0, silent: [] })

  async function revoke() {
    const response = await submit()
    unconfirmed = ((await response.json()) as RevocationResult).unconfirmed ?? []
  }
</script>

{#if unconfirmed.length}
  <Dialog {title} action={t('act.close')} {close}>
    <p class="warn" role="alert">{t('revoke.unconfirmed', { nodes: unconfirmed.join(', ') })}</p>
  </Dialog>
{:else}
  <Dialog
    {title}
    {action}
    isDangerous
    isDisabled={!affected.data && !affected.problem}
    submit={revoke}
    close={() => unconfirmed.length || close()}
  >
    {@render children?.()}
    {#if items.length}<p class="warn" role="alert">
        {t('revoke.instances', { n: items.length + omitted, service: items[0].service })}
      </p>{/if}
    {#if silent.length}<p class="warn">{t('revoke.silent', { nodes: silent.join(', ') })}</p>{/if}
    {#if affected.problem}<ProblemView problem={affected.problem} retry={affected.reload} />{/if}
  </Dialog>
{/if}
