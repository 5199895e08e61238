<!-- Who receives a change. Its author and its reviewer read the same. -->
<script lang="ts">
  import type { ChangeEffect } from '../api/types'
  import { t } from '../lib/key_text'
  import { t as common } from '../lib/text'

  let { effect, isDeletion = false }: { effect: ChangeEffect; isDeletion?: boolean } = $props()
  const { listeners, gray, ends_rollout } = $derived(effect)
</script>

<p>
  {#if listeners === 0 && gray.every((version) => version.listeners === 0)}{common('config.nobody')}
  {:else if isDeletion}{t('reach.deleted', { n: listeners })}
  {:else}{common('plan.reach', { n: listeners })}{/if}
</p>
{#if ends_rollout}<p class="warn">{common('plan.ends_rollout')}</p>{/if}
{#each gray as version}<p class="warn">{t('reach.gray', { name: version.name, n: version.listeners })}</p>{/each}
