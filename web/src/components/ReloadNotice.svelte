<!-- After an update of the server, the files of the old console are gone. -->
<script lang="ts">
  import { t } from '../lib/text'
</script>

<p class="notice">
  <span>{t('frame.updated')}</span><button onclick={() => location.reload()}>{t('frame.reload')}</button>
</p>
