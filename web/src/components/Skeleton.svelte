<!-- Grey lines in the shape of rows. They appear only if loading takes long. -->
<script lang="ts">
  const WIDTHS = [72, 54, 63, 40, 58]
</script>

<div class="skeleton" aria-hidden="true">
  {#each WIDTHS as width}<div class="line"><i style:width="{width}%"></i><i></i><i></i></div>{/each}
</div>

<style>
  .skeleton {
    animation: appear 0s 150ms both;
  }
  .line {
    grid-template-columns: 1fr 80px 60px;
  }
  i {
    height: 9px;
    border-radius: 3px;
    background: var(--pick);
  }
  @keyframes appear {
    from {
      visibility: hidden;
    }
  }
</style>
