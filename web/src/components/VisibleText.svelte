<!-- A text in which invisible characters are spelled out. -->
<script lang="ts">
  import { nameOfInvisible, splitAtInvisible } from '../lib/invisible'
  import { t } from '../lib/key_text'

  let { text }: { text: string } = $props()
</script>

{#each splitAtInvisible(text) as part, at}{#if at % 2 === 0}{part}{:else}<mark title={t('keys.invisible')}>
      {nameOfInvisible(part)}
    </mark>{/if}{/each}

<style>
  mark {
    margin: 0 2px;
    padding: 0 3px;
    border: 1px solid var(--warn-fill);
    border-radius: 3px;
    background: var(--warn-wash);
    color: var(--warn);
    font-size: 11px;
  }
</style>
