<!-- The traffic of idle clusters by their size, and what smaller messages save. -->
<script lang="ts">
  import Key from '../components/Key.svelte'
  import Chart from '../panels/Chart.svelte'
  import { figure, size, t, type TextKey } from '../text'
  import type { Traffic } from '../trace'
  import Bar from './Bar.svelte'

  const PROTOCOLS = ['swim', 'bus', 'auto'] as const
  const KIB = 1024

  let { sizes }: { sizes: Traffic[] } = $props()

  const middle = $derived(sizes[sizes.length >> 1])
  const largest = $derived(sizes.at(-1)!)
  const ticks = $derived(sizes.map(({ nodes }) => ({ at: nodes / largest.nodes, text: String(nodes) })))
</script>

{#snippet saving(name: 'compact' | 'incremental', bars: [TextKey, number][])}
  <section>
    <h2>{t(`traffic.${name}`)}</h2>
    <p>{t(`traffic.about_${name}`, { n: largest.nodes })}</p>
    {#each bars as [text, bytes]}<Bar
        text="{t(text)}: {size(bytes)}"
        share={bytes / Math.max(...bars.map(([, each]) => each))}
      />{/each}
  </section>
{/snippet}

<!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
<div id="page" tabindex="0">
  <p>{t('traffic.setup')}</p>
  <Key items={[['ideal', 'traffic.linear']]} />
  <div class="columns">
    {#each PROTOCOLS as protocol}
      {const values = $derived(
        sizes.map((each, at) => ({ at: ticks[at].at, value: figure(each[protocol].bytes / KIB) })),
      )}
      {const linear = $derived((middle[protocol].bytes / KIB / middle.nodes) * largest.nodes)}
      <section>
        <h2>{t(`traffic.${protocol}`)}</h2>
        <Chart
          title={t('traffic.axes')}
          height={220}
          {values}
          {ticks}
          ideal={[
            { at: 0, value: 0 },
            { at: 1, value: linear },
          ]}
          top={Math.max(linear, values.at(-1)!.value)}
        />
        <b>
          {t('traffic.growth', {
            from: middle.nodes,
            to: largest.nodes,
            factor: (largest[protocol].bytes / middle[protocol].bytes).toFixed(1),
          })}
        </b>
        <p>{t(`traffic.about_${protocol}`)}</p>
      </section>
    {/each}
  </div>
  <div class="columns">
    {@render saving(
      'compact',
      PROTOCOLS.map((protocol) => [`traffic.${protocol}`, largest[protocol].bytes / largest[protocol].messages]),
    )}
    {@render saving('incremental', [
      ['spread.full', largest.full_exchange],
      ['spread.incremental', largest.incremental_exchange],
    ])}
  </div>
  <small>{t('traffic.limits')}</small>
</div>

<style>
  #page {
    gap: var(--s2);
  }
  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(260px, 1fr));
    gap: var(--s5) var(--s6);
    padding-block: var(--s3);
    border-top: 1px solid var(--line);
  }
  section {
    display: flex;
    flex-direction: column;
    gap: var(--s2);
  }
  section p {
    color: var(--ink-2);
  }
</style>
