<script lang="ts">
  import { get, path, problemOf } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Cluster, Member, OkToStop, Problem, RebalanceResult, NewJoinToken } from '../api/types'
  import Agreement from './Agreement.svelte'
  import BrokenLinks from '../components/BrokenLinks.svelte'
  import ClientShare from './ClientShare.svelte'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Dialog from '../components/Dialog.svelte'
  import Faults from '../components/Faults.svelte'
  import LogProgress from './LogProgress.svelte'
  import MemberList from './MemberList.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Reachability from './Reachability.svelte'
  import Say from '../components/Say.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import WebhookList from './WebhookList.svelte'
  import { pairs } from '../lib/circle'
  import { cluster } from '../lib/cluster.svelte'
  import { curl, showCommand } from '../lib/command.svelte'
  import { devCluster } from '../lib/faults.svelte'
  import { time } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { notify } from '../lib/notice.svelte'
  import { t } from '../lib/text'
  import { write } from '../lib/write'

  const INTERVAL_MS = 5000
  const condition = { unconditional: 'The server checks a command against the present state of the cluster' }

  const members = new Loader((signal) => get<Cluster>('v1/cluster/members', { clients: true }, signal), INTERVAL_MS)

  let problem = $state.raw<Problem>()
  let invitation = $state.raw<NewJoinToken>()
  let removed = $state.raw<Member>()

  async function attempt(action: () => Promise<void>) {
    problem = undefined
    try {
      await action()
      members.reload()
    } catch (error) {
      problem = problemOf(error)
    }
  }

  const invite = () =>
    attempt(async () => {
      invitation = (await write<NewJoinToken>('POST', 'v1/cluster/join-token', { condition })).reply
    })
  const lead = (member: Member) =>
    attempt(async () => {
      await write('PUT', 'v1/cluster/leader', { body: { node: member.node }, condition })
      notify(t('cluster.leads', { node: cluster.name(member.node) }))
    })
  const checkStop = (member: Member) =>
    attempt(async () => {
      const { ok, reasons } = await get<OkToStop>('v1/cluster/ok-to-stop', { nodes: member.id })
      notify(t(ok ? 'cluster.may_stop' : 'cluster.must_run', { node: member.node, reasons: reasons.join('; ') }))
    })
  const rebalance = () =>
    attempt(async () => {
      const { reply } = await write<RebalanceResult>('POST', 'v1/cluster/rebalance', { body: {}, condition })
      notify(t('clients.asked', { n: reply!.asked }))
    })
  async function remove(force?: true) {
    await write('DELETE', path`v1/cluster/members/${removed!.id}`, { query: { force }, condition })
    members.reload()
  }

  showCommand(() => ({ cli: 'trine cluster members', curl: curl('v1/cluster/members', { clients: true }) }))
</script>

<Page title={t('nav.cluster')}>
  <div class="tools">
    <p class="lead">
      {#if cluster.isolatedFrom.length > 0}<Say
          text="headline.isolated"
          values={{ nodes: { nodes: cluster.isolatedFrom } }}
        />
      {:else if cluster.apart.length > 0}<Say text="headline.cut" values={{ nodes: { nodes: cluster.apart } }} />
      {:else if !cluster.leader}{t('headline.no_leader')}
      {:else if cluster.brokenLinks.length > 0}<BrokenLinks />
      {:else if cluster.stopped.length > 0}<Say
          text="headline.stopped"
          values={{ nodes: { nodes: cluster.stopped } }}
        />
      {:else if pairs(cluster.nodes).some(([a, b]) => !cluster.isLinked(a, b))}{t('cluster.link_missing')}
      {:else}<Say text="cluster.whole" values={{ node: { node: cluster.leader } }} />{/if}
    </p>
    <span class="grow"></span>
    {#if rights.server}<button class="button" onclick={invite}>{t('cluster.add')}</button>{:else}<span class="quiet">
        {t('access.reader')}
      </span>{/if}
  </div>
  {#if problem}<ProblemView {problem} />{/if}
  {#if members.problem}<ProblemView problem={members.problem} retry={members.reload} />{/if}
  {#if invitation}
    <section class="invitation">
      <h2>{t('cluster.join')}</h2>
      <CodeBlock text={invitation.join ?? ''} />
      <p class="quiet">{t('cluster.join_why', { time: time(invitation.expires_at) })}</p>
    </section>
  {/if}
  {#if members.data}<MemberList
      members={members.data.members}
      {checkStop}
      {lead}
      remove={(member) => (removed = member)}
    />{/if}
  {#if devCluster.exists}<Faults />{/if}
  {#if members.data}
    <div class="grid">
      <Reachability />
      <Agreement />
      <LogProgress />
      <ClientShare members={members.data.members} {rebalance} />
    </div>
  {:else if !members.problem}<Skeleton />{/if}
  <WebhookList />
</Page>

{#if removed}
  <Dialog
    title={t('cluster.remove', { node: removed.node })}
    action={t('cluster.remove_it')}
    isDangerous
    submit={() => remove()}
    force={{ action: t('cluster.remove_force'), submit: () => remove(true) }}
    close={() => (removed = undefined)}
  >
    <p>{t('cluster.remove_why')}</p>
  </Dialog>
{/if}

<style>
  .invitation {
    display: grid;
    gap: var(--s2);
  }
  .grid {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s6) var(--s7);
    padding-top: var(--s3);
  }
  @media (max-width: 760px) {
    .grid {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
