<!-- The API tokens. Only this component holds the secret of a new one, until the user confirms or leaves the page. -->
<script lang="ts">
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { ApiToken, List, NewApiToken, RevocationResult, Role } from '../api/types'
  import { copy } from '../lib/clipboard'
  import { date } from '../lib/format'
  import { Seen } from '../lib/seen'
  import { tokenSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import CreateToken from './CreateToken.svelte'
  import FilterField from '../components/FilterField.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import RevokeDialog from './RevokeDialog.svelte'
  import RolePermissions from './RolePermissions.svelte'
  import Row from '../components/Row.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Table from '../components/Table.svelte'

  const LIMIT = 200
  const COLUMNS = ['tokens.name', 'roles.name', 'tokens.created', 'tokens.expires'] as const

  let { roles, changed }: { roles: Role[]; changed: () => void } = $props()

  let contains = $state('')
  let isLong = $state(false)
  let open = $state('')
  let dialog = $state<'create' | 'revoke'>()
  let created = $state.raw<NewApiToken>()
  /** The token at the time when its dialog opened. */
  let revoked: Seen<ApiToken>
  let secret = $state<HTMLElement>()

  const tokens = new Loader((signal) => {
    // The deletion of a role also changes this list.
    void roles
    return get<List<ApiToken>>('v1/tokens', { contains: contains || undefined, limit: LIMIT }, signal)
  })

  // The filter stays once it has appeared, although it shortens the list.
  $effect(() => {
    isLong ||= (tokens.data?.count ?? 0) > LIMIT
  })
  $effect(() => secret?.scrollIntoView({ block: 'center' }))

  function proposeRevoke(token: ApiToken) {
    revoked = new Seen(tokenSubject(token.name), token)
    dialog = 'revoke'
  }

  async function revoke() {
    const written = await write<RevocationResult>('DELETE', path`v1/tokens/${open}`, {
      condition: revoked.condition,
      isDone: revoked.isGone,
    })
    if (created?.name === open) created = undefined
    return written
  }

  function close() {
    dialog = undefined
    tokens.reload()
    changed()
  }
</script>

<div class="tools">
  <h2>{t('tokens.title')}</h2>
  {#if isLong}<FilterField bind:value={contains} label={t('tokens.find')} />{/if}
  <span class="grow"></span>
  <button class="button" disabled={created !== undefined} onclick={() => (dialog = 'create')}>{t('tokens.new')}</button>
</div>
{#if created}
  <div class="created">
    <p role="alert">{t('tokens.once', { name: created.name })}</p>
    <code bind:this={secret}>{created.token}</code>
    <p class="acts">
      <button class="button strong" onclick={() => copy(secret!)}>{t('tokens.copy')}</button>
      <button class="button" onclick={() => (created = undefined)}>{t('tokens.saved')}</button>
    </p>
  </div>
{/if}
{#if tokens.problem}<ProblemView problem={tokens.problem} retry={tokens.reload} />{/if}
{#if tokens.data?.items.length}
  <Table kind="tokens" label={t('tokens.title')} columns={COLUMNS.map((key) => ({ text: t(key) }))}>
    {#each tokens.data.items as token (token.name)}
      <Row onclick={() => (open = open === token.name ? '' : token.name)} isOpen={open === token.name}>
        {#snippet name()}<span>{token.name}</span>{/snippet}
        <span role="cell" class={token.role ? 'quiet' : 'warn'}>{token.role ?? t('tokens.no_role')}</span>
        <span role="cell" class="quiet" title={token.created_at}>{date(token.created_at)}</span>
        <span role="cell" title={token.expires_at}>
          {#if !token.expires_at}{t('tokens.never')}
          {:else if Date.parse(token.expires_at) <= Date.now()}<span class="warn">{t('tokens.expired')}</span>
          {:else}{date(token.expires_at)}{/if}
        </span>
      </Row>
      {#if open === token.name}
        <div class="detail" role="row">
          <div role="cell">
            {#if token.role}<RolePermissions name={token.role} {roles} {changed} />{/if}
            <p class="acts">
              <button class="button" onclick={() => proposeRevoke(token)}>{t('tokens.revoke')}</button>
            </p>
          </div>
        </div>
      {/if}
    {/each}
  </Table>
  {#if tokens.data.count > LIMIT}<p class="quiet">{t('tokens.more', { n: LIMIT, of: tokens.data.count })}</p>{/if}
{:else if tokens.data}<p class="quiet">{t('tokens.none')}</p>
{:else if !tokens.problem}<Skeleton />{/if}

{#if dialog === 'create'}
  <CreateToken {roles} created={(token) => (created = token)} {close} />
{:else if dialog === 'revoke'}
  <RevokeDialog
    title={t('tokens.revoke_title', { name: open })}
    action={t('tokens.revoke')}
    revoked={{ user: `token:${open}` }}
    submit={revoke}
    {close}
  >
    <p>{t('tokens.revoke_why')}</p>
  </RevokeDialog>
{/if}

<style>
  :global(.tokens .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) 130px 130px;
  }
  .created {
    display: grid;
    gap: var(--s3);
    padding: var(--s4);
    border: 1px solid var(--edge);
    border-radius: var(--round);
    overflow-wrap: anywhere;
  }
  .detail {
    padding: var(--s4) var(--s2);
    border-bottom: 1px solid var(--line);
    background: var(--paper);
  }
  .detail > div {
    display: grid;
    gap: var(--s4);
  }
  @media (max-width: 760px) {
    :global(.tokens .line) {
      grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) 110px;
    }
    :global(.tokens .line > :nth-child(3)) {
      display: none;
    }
  }
</style>
