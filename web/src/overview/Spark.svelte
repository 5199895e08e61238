<!-- One number for each complete minute of the last hour, as wide as their place. -->
<script lang="ts">
  import { count } from '../lib/format'
  import { t } from '../lib/text'

  const WIDTH = 200
  const HEIGHT = 36

  let { values, label }: { values: number[]; label: string } = $props()

  const peak = $derived(Math.max(0, ...values))
  const x = (at: number) => ((at / (values.length - 1)) * WIDTH).toFixed(1)
  const y = (value: number) => (HEIGHT - 2 - (value / Math.max(1, peak)) * (HEIGHT - 4)).toFixed(1)
  const line = $derived(values.map((value, at) => `${x(at)} ${y(value)}`).join('L'))
</script>

<figure>
  <figcaption>{label}</figcaption>
  <svg viewBox="0 0 {WIDTH} {HEIGHT}" preserveAspectRatio="none" aria-hidden="true">
    {#if values.length > 1}
      <path class="area" d="M{line}L{WIDTH} {HEIGHT}L0 {HEIGHT}Z" />
      <path class="line" d="M{line}" />
    {/if}
  </svg>
  <p>
    {#if values.length > 1}
      <span>{t('load.span', { n: values.length })}</span><span>{t('load.peak', { n: count(peak) })}</span>
    {:else}{t('load.none')}{/if}
  </p>
</figure>

<style>
  figure {
    margin: var(--s1) 0 var(--s2);
    font: var(--t-small);
    color: var(--ink-3);
  }
  svg {
    display: block;
    width: 100%;
    height: 28px;
    border-bottom: 1px solid var(--line);
  }
  p {
    display: flex;
    justify-content: space-between;
  }
  .area {
    fill: var(--hover);
  }
  .line {
    fill: none;
    stroke: var(--ink-2);
    stroke-width: 1.3;
    vector-effect: non-scaling-stroke;
  }
</style>
