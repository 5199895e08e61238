<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Explanation } from '../api/types'
  import CauseLine from '../components/CauseLine.svelte'
  import ExplainForm from './ExplainForm.svelte'
  import NodeName from '../components/NodeName.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Say from '../components/Say.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Story from './Story.svelte'
  import { curl, showCommand } from '../lib/command.svelte'
  import { explained } from '../lib/page_commands'
  import { preferences } from '../lib/preferences.svelte'
  import { router } from '../lib/router.svelte'
  import { t, type TextKey } from '../lib/text'
  import { texts } from '../lib/texts'

  const INTERVAL_MS = 10_000

  const [kind = '', ...parts] = router.route.parts
  const cluster = $derived(router.route.query.get('cluster') ?? 'DEFAULT')
  const asked = $derived(explained(kind, parts, cluster))
  const explanation = new Loader(
    (signal) => (asked ? get<Explanation>(asked.route, asked.query, signal) : undefined),
    INTERVAL_MS,
  )

  const data = $derived(explanation.data)
  const subjectName = $derived(kind === 'instance' ? parts[2] : kind === 'config' ? parts[1] : parts[0])
  const advised = $derived(data ? [data.cause, ...data.also].filter(({ advice }) => advice !== undefined) : [])
  const headline = $derived<TextKey>(
    `explain.${kind === 'config' || kind === 'lock' ? kind : 'instance'}_${data?.exists ? 'exists' : 'missing'}`,
  )

  function adviceText(id: string): string {
    const key = `advice.${id}`
    return key in texts ? t(key as TextKey) : ''
  }

  showCommand(() =>
    asked
      ? { cli: asked.cli, curl: curl(asked.route, asked.query) }
      : { cli: 'trine explain --help', curl: curl('v1/services') },
  )
</script>

<Page title={t('nav.explain')}>
  <ExplainForm {kind} {parts} />
  {#if explanation.problem}<ProblemView problem={explanation.problem} retry={explanation.reload} />{/if}
  {#if data}
    <section class="answer">
      <h2>
        <Say
          text={headline}
          values={{ node: { node: data.node }, subject: { code: subjectName } }}
        />{preferences.language === 'en' ? ' ' : ''}<CauseLine cause={data.cause} />
      </h2>
      {#if kind === 'instance'}<p>{t('explain.in_cluster', { cluster })}</p>{/if}
      {#each data.also as cause (cause.id)}<p><CauseLine {cause} /></p>{/each}
      {#each advised as { advice, commands = [] }}
        <p class="advice">
          {adviceText(advice!)}{#each commands as command}<code>{command}</code>{/each}
        </p>
      {/each}
      {#if data.nodes}
        <ul class="now">
          {#each data.nodes as state (state.node)}
            <li>
              <NodeName node={state.node} />
              <span class={{ warn: state.lists !== data.exists }}>
                {t(state.lists ? 'explain.lists' : 'explain.lists_not')}
              </span>
            </li>
          {/each}
        </ul>
      {/if}
    </section>
    {#if data.silent.length > 0}<p class="notice">
        <span><Say text="history.silent" values={{ nodes: { nodes: data.silent } }} /></span>
      </p>{/if}
    {#if data.dropped > 0}<p class="quiet">{t('history.dropped', { n: data.dropped })}</p>{/if}
    <Story history={data} />
  {:else if asked && !explanation.problem}<Skeleton />
  {:else if !asked}<p class="lead">{t('explain.why')}</p>{/if}
</Page>

<style>
  .answer {
    display: grid;
    gap: var(--s2);
    max-width: 860px;
  }
  h2 {
    font: 500 20px/30px var(--sans);
    letter-spacing: -0.012em;
    text-wrap: pretty;
    overflow-wrap: anywhere;
  }
  h2 :global(.mono) {
    font: 500 18px/28px var(--mono);
    letter-spacing: -0.02em;
  }
  p {
    color: var(--ink-2);
  }
  .advice {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1) var(--s3);
  }
  .now {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1) var(--s4);
    font: var(--t-row);
  }
  @media (max-width: 760px) {
    h2 {
      font: 500 17px/26px var(--sans);
    }
  }
</style>
