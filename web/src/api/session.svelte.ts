// The login of this tab. The token is no cookie, so a foreign page cannot use it.

const STORAGE_KEY = 'trine.login'

interface Login {
  token: string
  user: string
}

function stored(): Login | undefined {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '') as Login
  } catch {
    return undefined
  }
}

class Session {
  login = $state.raw(stored())
  /** User who logged in last. Stays known after the end of the login, because the page stays as it is. */
  user = $state(stored()?.user ?? '')
  /** Whether a request has failed because of a missing or expired login. */
  isRefused = $state(false)

  begin(login: Login) {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(login))
    this.login = login
    this.user = login.user
    this.isRefused = false
  }

  end() {
    sessionStorage.removeItem(STORAGE_KEY)
    this.login = undefined
    this.isRefused = true
  }
}

export const session = new Session()
