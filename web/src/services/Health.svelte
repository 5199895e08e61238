<!-- A cell for each instance; of many, in proportion. The cells are one stripe, because lists have many. -->
<script lang="ts">
  const CELLS_MAX = 16
  const CELL_PX = 6

  let { instances, healthy }: { instances: number; healthy: number } = $props()

  const cells = $derived(Math.min(instances, CELLS_MAX))
  const ill = $derived(healthy === instances ? 0 : Math.max(1, Math.round(((instances - healthy) / instances) * cells)))
</script>

<span class="health" aria-hidden="true">
  <i class="ill" style:width="{ill * CELL_PX}px"></i><i style:width="{(cells - ill) * CELL_PX}px"></i>
</span>

<style>
  .health {
    display: flex;
    width: 104px;
    flex: none;
  }
  i {
    height: 12px;
    background: repeating-linear-gradient(90deg, var(--ink-3) 0 4px, transparent 4px 6px);
  }
  .ill {
    background: repeating-linear-gradient(90deg, var(--bad-fill) 0 4px, transparent 4px 6px);
  }
  @media (max-width: 760px) {
    .health {
      width: 66px;
      overflow: hidden;
    }
  }
</style>
