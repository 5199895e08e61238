<!-- Numbers of the last hour, as wide as their place. -->
<script lang="ts">
  const WIDTH = 200
  const HEIGHT = 36

  let { values, label }: { values: number[]; label: string } = $props()

  const most = $derived(Math.max(1, ...values))
  const x = (at: number) => ((at / (values.length - 1)) * WIDTH).toFixed(1)
  const y = (value: number) => (HEIGHT - 2 - (value / most) * (HEIGHT - 4)).toFixed(1)
  const line = $derived(values.map((value, at) => `${x(at)} ${y(value)}`).join('L'))
</script>

<svg viewBox="0 0 {WIDTH} {HEIGHT}" preserveAspectRatio="none" role="img" aria-label={label}>
  {#if values.length > 1}
    <path class="area" d="M{line}L{WIDTH} {HEIGHT}L0 {HEIGHT}Z" />
    <path class="line" d="M{line}" />
  {/if}
</svg>

<style>
  svg {
    width: 100%;
    height: 34px;
    margin: var(--s2) 0 var(--s1);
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
