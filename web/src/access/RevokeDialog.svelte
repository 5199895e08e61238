<!-- Confirms a change that takes access away. It first shows the instances that end, and afterwards the nodes that lag behind. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { get, type Query } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Registrations, RevocationResult } from '../api/types'
  import { t } from '../lib/text'
  import type { Written } from '../lib/write'
  import { t as writeText } from '../lib/write_text'
  import Dialog from '../components/Dialog.svelte'
  import ProblemView from '../components/ProblemView.svelte'

  interface Props {
    title: string
    action: string
    /** What is revoked, as a query of `v1/registrations`. */
    revoked: Query
    submit: () => Promise<Written<RevocationResult>>
    close: () => void
    children?: Snippet
  }
  let { title, action, revoked, submit, close, children }: Props = $props()

  /** Says that some nodes may not have the change. */
  let warning = $state('')

  const affected = new Loader((signal) =>
    get<Registrations>('v1/registrations', { ...revoked, node: undefined }, signal),
  )
  const { items, omitted, silent } = $derived<Registrations>(affected.data ?? { items: [], omitted: 0, silent: [] })

  async function revoke() {
    const { reply } = await submit()
    if (!reply) warning = writeText('write.revoked_unconfirmed')
    else if (reply.unconfirmed?.length) warning = t('revoke.unconfirmed', { nodes: reply.unconfirmed.join(', ') })
  }
</script>

{#if warning}
  <Dialog {title} action={t('act.close')} {close}>
    <p class="warn" role="alert">{warning}</p>
  </Dialog>
{:else}
  <Dialog
    {title}
    {action}
    isDangerous
    isDisabled={!affected.data && !affected.problem}
    submit={revoke}
    close={() => warning || close()}
  >
    {@render children?.()}
    {#if items.length}<p class="warn" role="alert">
        {t('revoke.instances', { n: items.length + omitted, service: items[0].service })}
      </p>{/if}
    {#if silent.length}<p class="warn">{t('revoke.silent', { nodes: silent.join(', ') })}</p>{/if}
    {#if affected.problem}<ProblemView problem={affected.problem} retry={affected.reload} />{/if}
  </Dialog>
{/if}
