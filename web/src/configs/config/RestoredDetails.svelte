<!-- The details of a config that return with an earlier version. -->
<script lang="ts">
  import { type Details, differingDetails } from '../draft.svelte'
  import { t as common } from '../../lib/text'
  import { t } from '../../lib/write_text'

  const LABELS = {
    type: 'head.format',
    description: 'config.description',
    tags: 'config.tags',
    app: 'head.application',
  } as const

  let { restored, config }: { restored?: Details; config: Details } = $props()

  const names = $derived(differingDetails(restored, config))
</script>

{#if names.length > 0}
  <p>{t('restore.details')}</p>
  <dl class="facts">
    {#each names as name (name)}<div>
        <dt>{common(LABELS[name])}</dt>
        <dd>{config[name] || t('conflict.none')} → <b>{restored?.[name] || t('conflict.none')}</b></dd>
      </div>{/each}
  </dl>
{/if}
