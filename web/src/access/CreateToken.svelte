<script lang="ts">
  import { consoleError } from '../api/client'
  import type { NewApiToken, Role } from '../api/types'
  import { Conflict, Seen } from '../lib/seen'
  import { tokenSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import { t as writeText } from '../lib/write_text'
  import Dialog from '../components/Dialog.svelte'

  const LIFETIMES_DAYS = [1, 7, 30, 90, 365]
  const DAY_S = 86_400

  let { roles, created, close }: { roles: Role[]; created: (token: NewApiToken) => void; close: () => void } = $props()

  let name = $state('')
  let role = $state('')
  let days = $state<number | 'never'>(90)

  async function submit() {
    const body = { name, role, ttl_s: days === 'never' ? undefined : days * DAY_S }
    const { condition } = new Seen(tokenSubject(name))
    try {
      created((await write<NewApiToken>('POST', 'v1/tokens', { body, condition })).reply!)
    } catch (error) {
      // Only the lost reply had the secret.
      if (error instanceof Conflict && error.describe().isRepeat)
        throw consoleError(writeText('write.repeated'), writeText('write.secret_lost', { name }))
      throw error
    }
  }
</script>

<Dialog title={t('tokens.new')} action={t('act.create')} {submit} {close}>
  <label>
    {t('tokens.name')}<input bind:value={name} required autocomplete="off" spellcheck="false" placeholder="deploy" />
  </label>
  <label>{t('roles.name')}<input bind:value={role} required list="roles" spellcheck="false" /></label>
  <datalist id="roles">
    {#each roles as { name } (name)}
      <option value={name}></option>
    {/each}
  </datalist>
  <p>{t('roles.grant_why')}</p>
  <label>
    {t('tokens.expires')}
    <select bind:value={days}>
      {#each LIFETIMES_DAYS as n (n)}
        <option value={n}>{t('tokens.in_days', { n })}</option>
      {/each}
      <option value="never">{t('tokens.never')}</option>
    </select>
  </label>
</Dialog>
