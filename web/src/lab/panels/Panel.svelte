<!-- The lower panel shows what the nodes hold. It is the only part that differs between protocols. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import Key from '../components/Key.svelte'
  import { t, type TextKey } from '../text'

  let {
    title,
    key,
    width = $bindable(),
    children,
  }: { title: TextKey; key: [string, TextKey][]; width?: number; children: Snippet } = $props()
</script>

<section class="panel">
  <h2>{t(title)}</h2>
  <div class="key"><Key items={key} /></div>
  <div class="content" bind:clientWidth={width}>{@render children()}</div>
</section>

<style>
  .panel {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    align-items: baseline;
    column-gap: var(--s4);
    padding-top: 10px;
    border-top: 1px solid var(--line);
  }
  .content {
    width: 100%;
  }
  @media (max-width: 760px) {
    .key {
      order: 1;
      margin-top: var(--s2);
    }
  }
</style>
