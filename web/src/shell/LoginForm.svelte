<script lang="ts">
  import { logIn, problemOf } from '../api/client'
  import { session } from '../api/session.svelte'
  import type { Problem } from '../api/types'
  import { t } from '../lib/text'
  import ProblemView from '../components/ProblemView.svelte'
  import ReloadNotice from '../components/ReloadNotice.svelte'

  let user = $state(session.user || 'nacos')
  let password = $state('')
  let problem = $state.raw<Problem>()
  let isBusy = $state(false)

  async function submit(event: SubmitEvent) {
    event.preventDefault()
    isBusy = true
    problem = undefined
    try {
      await logIn(user, password)
    } catch (error) {
      problem = problemOf(error)
      password = ''
    } finally {
      isBusy = false
    }
  }
</script>

<form class="login-form" onsubmit={submit}>
  <label>
    {t('login.user')}<input
      name="user"
      bind:value={user}
      required
      autocomplete="username"
      autocapitalize="off"
      spellcheck="false"
    />
  </label>
  <label>
    {t('login.password')}<input
      name="password"
      type="password"
      bind:value={password}
      required
      autocomplete="current-password"
    />
  </label>
  {#if problem?.code === 'login-refused'}<p class="bad" role="alert">{problem.why}</p>
  {:else if problem?.status === 401 || problem?.status === 403}<p class="bad" role="alert">
      {t('login.wrong')}
    </p>{:else if problem}<ProblemView {problem} />{/if}
  <button class="button strong" disabled={isBusy}>{t('login.go')}</button>
  {#await import('./SingleSignOn.svelte') then { default: SingleSignOn }}<SingleSignOn />{:catch}<ReloadNotice
    />{/await}
</form>

<style>
  .login-form {
    display: grid;
    gap: var(--s3);
    text-align: start;
  }
  .button {
    height: 38px;
    justify-content: center;
    margin-top: var(--s1);
  }
</style>
