<script lang="ts">
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { List, Lock } from '../api/types'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Dialog from '../components/Dialog.svelte'
  import Empty from '../components/Empty.svelte'
  import FilterField from '../components/FilterField.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Table from '../components/Table.svelte'
  import { clock } from '../lib/clock.svelte'
  import { curl, showCommand } from '../lib/command.svelte'
  import { count, span } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { link, router } from '../lib/router.svelte'
  import { Seen } from '../lib/seen'
  import { lockSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'

  const INTERVAL_MS = 3000
  const LIMIT = 200
  const WAITERS_MANY = 10

  const contains = $derived(router.route.query.get('contains') ?? '')
  const locks = new Loader(
    (signal) => get<List<Lock>>('v1/locks', { contains: contains || undefined, limit: LIMIT }, signal),
    INTERVAL_MS,
  )

  let open = $state('')
  let released = $state.raw<Seen<Lock>>()

  const left = ({ renewed_at, ttl_ms }: Lock) => Math.max(0, Date.parse(renewed_at) + ttl_ms - clock.now)

  async function release() {
    const { key, token } = released!.state!
    const isDone = async () => !(await released!.has({ token }))
    await write('DELETE', path`v1/locks/${key}`, {
      query: { force: true },
      condition: released!.condition,
      isDone,
    }).finally(locks.reload)
  }

  showCommand(() => ({ cli: 'trine lock list', curl: curl('v1/locks') }))
</script>

<Page title={t('nav.locks')}>
  {#if locks.problem}<ProblemView problem={locks.problem} retry={locks.reload} />{/if}
  {#if locks.data && (locks.data.count > 0 || contains)}
    <div class="tools">
      <FilterField bind:value={() => contains, (text) => router.update({ contains: text })} label={t('locks.find')} />
      <span class="quiet">{t('locks.held', { n: count(locks.data.count) })}</span>
    </div>
    <Table
      kind="locks"
      label={t('nav.locks')}
      columns={[
        { text: t('head.lock') },
        { text: t('head.owner') },
        { text: t('head.lease') },
        { text: t('head.token'), isEnd: true },
        { text: t('head.waiters'), isEnd: true },
        { text: t('head.held'), isEnd: true },
      ]}
    >
      {#each locks.data.items as lock (lock.key)}
        <Row onclick={() => (open = open === lock.key ? '' : lock.key)} isOpen={open === lock.key}>
          {#snippet name()}<span class="mono">{lock.key}</span>{/snippet}
          <span role="cell">{lock.owner}</span>
          <span role="cell" class="lease">
            <i><b style:width="{Math.min(100, (left(lock) / lock.ttl_ms) * 100)}%"></b></i><small>
              {t('locks.left', { left: span(left(lock)), of: span(lock.ttl_ms) })}
            </small>
          </span>
          <span role="cell" class="end mono">{lock.token}</span>
          <span role="cell" class={['end', { warn: lock.waiters >= WAITERS_MANY }]}>{lock.waiters || '–'}</span>
          <span role="cell" class="end quiet">{span(clock.now - Date.parse(lock.granted_at))}</span>
        </Row>
        {#if open === lock.key}
          <div class="detail" role="row">
            <div class="acts" role="cell">
              <a class="button strong" href={link('explain', ['lock', lock.key])}>{t('act.explain')}</a>
              {#if rights.locks}<button
                  class="button"
                  onclick={() => (released = new Seen(lockSubject(lock.key), lock))}
                >
                  {t('locks.release')}
                </button>{:else}<span class="quiet">{t('access.reader')}</span>{/if}
            </div>
          </div>
        {/if}
      {/each}
    </Table>
    {#if locks.data.count > LIMIT}<p class="quiet">{t('locks.more', { n: LIMIT })}</p>{/if}
    <p class="quiet">{t('locks.why')}</p>
  {:else if locks.data}
    <Empty title={t('locks.empty')} why={t('locks.empty_why')}>
      <CodeBlock text="trine lock run nightly-report -- ./report.sh" />
    </Empty>
  {:else if !locks.problem}<Skeleton />{/if}
</Page>

{#if released}
  <Dialog
    title={t('locks.release_name', { name: released.state!.key })}
    action={t('locks.release')}
    isDangerous
    submit={release}
    close={() => (released = undefined)}
  >
    <dl class="facts">
      <div>
        <dt>{t('head.owner')}</dt>
        <dd>{released.state!.owner}</dd>
      </div>
    </dl>
    <p>{t('locks.release_why')}</p>
  </Dialog>
{/if}

<style>
  :global(.locks .line) {
    grid-template-columns: minmax(0, 1.2fr) minmax(0, 1fr) 230px 90px 80px 80px;
  }
  .lease {
    display: flex;
    align-items: center;
    gap: var(--s2);
  }
  .lease i {
    width: 90px;
    height: 4px;
    border-radius: 2px;
    background: var(--pick);
    flex: none;
  }
  .lease b {
    display: block;
    height: 4px;
    border-radius: 2px;
    background: var(--ink-2);
  }
  .detail {
    padding: var(--s3) var(--s2);
    border-bottom: 1px solid var(--line);
    background: var(--paper);
  }
  @media (max-width: 1080px) {
    :global(.locks .line) {
      grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) 130px 80px;
    }
    :global(.locks .line > :is(:nth-child(5), :nth-child(6))),
    .lease i {
      display: none;
    }
  }
  @media (max-width: 760px) {
    :global(.locks .line) {
      grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) 96px;
      column-gap: var(--s2);
    }
    :global(.locks .line > :is(:nth-child(2), :nth-child(3))) {
      white-space: normal;
      overflow-wrap: anywhere;
    }
    :global(.locks .line > :nth-child(4)) {
      display: none;
    }
  }
</style>
