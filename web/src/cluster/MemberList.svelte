<script lang="ts">
  import type { Member } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { bytes, count, span } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { t } from '../lib/text'
  import NodeName from '../components/NodeName.svelte'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  interface Props {
    members: Member[]
    checkStop: (member: Member) => void
    lead: (member: Member) => void
    remove: (member: Member) => void
  }
  let { members, checkStop, lead, remove }: Props = $props()

  let open = $state('')

  function describe(member: Member): string {
    if (member.state === 'left') return t('member.stopped')
    if (cluster.apart.includes(member.node)) return t(member.state === 'suspect' ? 'member.suspect' : 'member.apart')
    if (member.leader) return 'Leader'
    if (member.never_votes && member.role === 'learner') return t('member.never_votes')
    return member.role === 'voter' ? 'Follower' : member.role === 'learner' ? 'Learner' : t('member.joining')
  }
</script>

<Table
  kind="members"
  label={t('nav.cluster')}
  columns={[
    { text: t('head.node') },
    { text: t('head.state') },
    { text: t('head.address') },
    { text: t('head.version') },
    { text: t('head.clients'), isEnd: true },
    { text: t('head.up'), isEnd: true },
  ]}
>
  {#each members as member (member.node)}
    <Row onclick={() => (open = open === member.node ? '' : member.node)} isOpen={open === member.node}>
      {#snippet name()}<NodeName node={member.node} />{#if member.id !== member.node}<small class="mono id">
            {member.id}
          </small>{/if}{/snippet}
      <span role="cell" class={{ warn: member.state === 'left' || cluster.apart.includes(member.node) }}>
        {describe(member)}
      </span>
      <span role="cell" class="mono">{member.api ?? '–'}</span>
      <span role="cell" class="mono">{member.version ?? '–'}</span>
      <span role="cell" class="end">{member.clients === undefined ? '–' : count(member.clients)}</span>
      <span role="cell" class="end quiet">
        {member.started_at && !['down', 'left'].includes(member.state)
          ? span(clock.now - Date.parse(member.started_at))
          : '–'}
      </span>
    </Row>
    {#if open === member.node}
      {const memory = $derived(cluster.perspectives.find(({ node }) => node === member.node)?.memory_bytes)}
      <div class="detail" role="row">
        <div role="cell">
          <dl class="facts">
            <div>
              <dt>{t('member.peer')}</dt>
              <dd class="mono">{member.peer ?? '–'}</dd>
            </div>
            {#if memory !== undefined}<div>
                <dt>{t('member.memory')}</dt>
                <dd>{bytes(memory)}</dd>
              </div>{/if}
            {#if member.lag_ms !== undefined}<div>
                <dt>{t('member.lag')}</dt>
                <dd>{t('member.lag_ms', { n: member.lag_ms })}</dd>
              </div>{/if}
            {#if member.log_behind !== undefined}<div>
                <dt>{t('member.log')}</dt>
                <dd>{member.log_behind === 0 ? t('log.complete') : t('log.behind', { n: member.log_behind })}</dd>
              </div>{/if}
          </dl>
          {#if rights.server}<p class="acts">
              <button class="button" onclick={() => checkStop(member)}>{t('cluster.check_stop')}</button>
              {#if !member.leader && member.role === 'voter'}<button class="button" onclick={() => lead(member)}>
                  {t('cluster.lead')}
                </button>{/if}
              {#if !member.self}<button class="button" onclick={() => remove(member)}>
                  {t('cluster.remove_it')}
                </button>{/if}
            </p>{/if}
        </div>
      </div>
    {/if}
  {/each}
</Table>

<style>
  :global(.members .line) {
    grid-template-columns: minmax(150px, 1fr) 120px minmax(120px, 200px) 90px 70px 80px;
  }
  .id {
    margin-left: var(--s3);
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
    :global(.members .line) {
      grid-template-columns: minmax(0, 1fr) 80px 84px 52px;
    }
    :global(.members .line > :is(:nth-child(3), :nth-child(6))),
    .id {
      display: none;
    }
  }
</style>
