<!-- What the list of changed keys does not tell about two different contents. -->
<script lang="ts">
  import type { ContentDiff, LineEnds } from '../api/types'
  import { t } from '../lib/key_text'

  let { diff }: { diff: ContentDiff } = $props()

  const nameOf = (ends: LineEnds) => (ends === 'mixed' ? t('keys.mixed') : ends.toUpperCase())
</script>

{#if diff.compared_by !== 'keys'}<p class="quiet">{t('keys.none')}</p>
{:else if diff.keys.length + diff.more_keys === 0}<p class="quiet">{t('keys.same')}</p>{/if}
{#if diff.line_ends}
  <p class="warn">
    {t('keys.line_ends', { before: nameOf(diff.line_ends.before), after: nameOf(diff.line_ends.after) })}
  </p>
{/if}
