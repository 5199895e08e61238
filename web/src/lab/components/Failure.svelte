<script lang="ts">
  import { t } from '../text'

  let { title, lines = [], retry }: { title: string; lines?: string[]; retry?: () => void } = $props()
</script>

<div class="failure" role="alert">
  <h2>{title}</h2>
  {#each lines as line}<p>{line}</p>{/each}
  {#if retry}<button class="button" onclick={retry}>{t('error.again')}</button>{/if}
</div>

<style>
  .failure {
    display: grid;
    gap: var(--s1);
    justify-items: start;
    margin-bottom: var(--s2);
    padding: var(--s3) var(--s4);
    border-radius: var(--round);
    background: var(--bad-wash);
    overflow-wrap: anywhere;
  }
  h2 {
    color: var(--bad);
  }
  p {
    font: var(--t-row);
    white-space: pre-wrap;
  }
  button {
    margin-top: var(--s2);
  }
</style>
