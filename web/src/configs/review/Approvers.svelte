<!-- Tells the author of a pending request whom to ask. -->
<script lang="ts">
  import { t } from '../../lib/review_text'

  let { names }: { names: string[] } = $props()
</script>

<div>
  <dt>{t('review.approvers')}</dt>
  <dd class={{ warn: names.length === 0 }}>{names.join(', ') || t('review.no_approvers')}</dd>
</div>
