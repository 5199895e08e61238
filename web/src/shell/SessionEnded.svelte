<!-- Login over the current page, so that nothing that was typed there is lost. -->
<script lang="ts">
  import { t } from '../lib/text'
  import LoginForm from './LoginForm.svelte'

  let dialog: HTMLDialogElement
  $effect(() => dialog.showModal())
</script>

<!-- Browsers let a page refuse only the first Escape. -->
<dialog
  class="form"
  bind:this={dialog}
  oncancel={(event) => event.preventDefault()}
  onclose={() => dialog?.showModal()}
  aria-label={t('login.title')}
>
  <h2>{t('login.ended')}</h2>
  <p>{t('login.ended_why')}</p>
  <LoginForm />
</dialog>
