<!-- Comparison of the service lists of all nodes with those of the answering node. -->
<script lang="ts">
  import { problemOf } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Problem } from '../api/types'
  import { cluster } from '../lib/cluster.svelte'
  import { count } from '../lib/format'
  import { notify } from '../lib/notice.svelte'
  import { t } from '../lib/text'
  import { verify } from './verification.svelte'
  import { write } from '../lib/write'
  import NodeName from '../components/NodeName.svelte'
  import ProblemView from '../components/ProblemView.svelte'

  const INTERVAL_MS = 10_000

  const verification = new Loader(verify, INTERVAL_MS)
  let problem = $state.raw<Problem>()

  const others = $derived(cluster.members.filter((member) => !member.self).map(({ node }) => node))
  const differences = (node: string) => verification.data?.differences.filter((one) => one.node === node).length ?? 0

  async function repair(node: string) {
    problem = undefined
    try {
      await write('POST', 'v1/cluster/repair', {
        body: { node },
        condition: { unconditional: 'It only copies what other nodes have' },
      })
      notify(t('agree.repaired', { node: cluster.name(node) }))
      verification.reload()
    } catch (error) {
      problem = problemOf(error)
    }
  }
</script>

{#if verification.data && others.length > 0}
  <section>
    <h2>{t('agree.title')}</h2>
    <p class="quiet">{t('agree.why', { n: count(verification.data.services) })}</p>
    <ul>
      {#each others as node (node)}
        <li>
          <NodeName {node} />
          {#if verification.problem || !verification.data.answered.includes(node)}<span class="warn">
              {t('agree.silent')}
            </span>
          {:else if differences(node) === 0 && verification.data.more_differences}<span class="warn">
              {t('agree.unknown')}
            </span>
          {:else if differences(node) === 0}<span>{t('agree.same')}</span>
          {:else}<span class="warn">{t('agree.differs', { n: differences(node) })}</span><button
              class="button"
              onclick={() => repair(node)}
            >
              {t('agree.repair')}
            </button>{/if}
        </li>
      {/each}
    </ul>
    {#if problem}<ProblemView {problem} />{/if}
  </section>
{/if}

<style>
  p {
    font: var(--t-row);
  }
  ul {
    margin-top: var(--s2);
  }
  li {
    display: flex;
    align-items: center;
    gap: var(--s3);
    min-height: 38px;
    border-bottom: 1px solid var(--line);
    font: var(--t-row);
  }
  li span {
    flex: 1;
  }
</style>
