<script lang="ts">
  import { t } from '../lib/text'

  const CHARS_MAX = 512

  let { value = $bindable() }: { value: string } = $props()
</script>

<label>{t('config.note')}<input bind:value maxlength={CHARS_MAX} placeholder={t('config.note_hint')} /></label>
