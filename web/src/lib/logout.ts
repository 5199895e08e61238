import { problemOf, send } from '../api/client'
import { session } from '../api/session.svelte'
import { t } from './text'

/** Revokes the token. The browser forgets it even if that fails. */
export async function logOut() {
  const isRevoked = await send('POST', 'v1/logout').then(
    () => true,
    (error) => problemOf(error).status === 401,
  )
  session.end()
  // The reload, which clears the data of this user, would remove a message within the page.
  if (!isRevoked) alert(t('revoke.logout_failed'))
  location.reload()
}
