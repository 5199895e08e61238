<!-- The user of this browser: change the password, log out. -->
<script lang="ts">
  import { logIn } from '../api/client'
  import { session } from '../api/session.svelte'
  import type { RevocationResult } from '../api/types'
  import { logOut } from '../lib/logout'
  import { rights } from '../lib/me.svelte'
  import { notify } from '../lib/notice.svelte'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import RevokeDialog from './RevokeDialog.svelte'

  let isChanging = $state(false)

  async function change(old: string, password: string) {
    const logInAgain = () => logIn(session.user, password)
    const written = await write<RevocationResult>('PUT', 'v1/me/password', {
      body: { old_password: old, new_password: password },
      condition: { checkedBy: 'old_password' },
      isDone: () => logInAgain().then(() => true),
    })
    if (written.reply) await logInAgain()
    notify(t('access.password_changed'))
    return written
  }
</script>

{#if session.login}
  <div class="tools">
    <p class="lead">{t('access.user', { name: session.login.user })}</p>
    <span class="grow"></span>
    {#if rights.ownPassword}<button class="button" onclick={() => (isChanging = true)}>
        {t('access.change_password')}
      </button>{/if}
    <button class="button" onclick={logOut}>{t('palette.leave')}</button>
  </div>
{:else if !session.isRefused}
  <p class="lead">{t('access.open')}</p>
{/if}

{#if isChanging}
  {let old = $state('')}
  {let password = $state('')}
  <RevokeDialog
    title={t('access.change_password')}
    action={t('act.save')}
    revoked={{}}
    submit={() => change(old, password)}
    close={() => (isChanging = false)}
  >
    <label>
      {t('access.old_password')}<input type="password" bind:value={old} required autocomplete="current-password" />
    </label>
    <label>
      {t('access.new_password')}<input
        type="password"
        bind:value={password}
        required
        minlength="8"
        autocomplete="new-password"
      />
    </label>
  </RevokeDialog>
{/if}
