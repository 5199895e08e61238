// Single sign-on: the browser visits the OIDC provider, which redirects back to the console with a code.

import { RequestError, send } from './client'
import { session } from './session.svelte'
import type { OidcLogin, Token } from './types'

const STORAGE_KEY = 'trine.sso'

/** A login that this tab has begun. */
interface Pending {
  secret: string
  /** Page to return to. */
  hash: string
}

export async function beginSso(): Promise<void> {
  const response = await send('POST', 'v1/login/oidc')
  const { url, secret } = (await response.json()) as OidcLogin
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ secret, hash: location.hash } satisfies Pending))
  location.assign(url)
}

/** Finishes the login if the provider has redirected to this page. Ignores a code that this tab has not asked for. */
export async function finishSso(): Promise<void> {
  const query = new URLSearchParams(location.search)
  if (!query.has('state')) return
  const stored = sessionStorage.getItem(STORAGE_KEY)
  sessionStorage.removeItem(STORAGE_KEY)
  // The code must not stay in the history.
  history.replaceState(null, '', location.pathname)
  if (!stored) return
  const { secret, hash } = JSON.parse(stored) as Pending
  if (hash) location.replace(hash)
  const code = query.get('code')
  if (!code)
    throw new RequestError({
      status: 403,
      code: 'login-refused',
      what: '',
      where: '',
      why: query.get('error') ?? '',
      next: '',
    })
  const response = await send('POST', 'v1/login/oidc/code', { body: { secret, state: query.get('state'), code } })
  const { token, username: user } = (await response.json()) as Token
  session.begin({ token, user })
}
