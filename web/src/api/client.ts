// Requests to the server that the page came from.

import { answering } from './answering.svelte'
import { freshness } from './freshness.svelte'
import { session } from './session.svelte'
import type { Me, Problem, Token } from './types'

const TIMEOUT_MS = 15_000
/** Routes that need no login. */
const PUBLIC_PATH = /^v1\/(me$|login)/

export type Method = 'PUT' | 'POST' | 'PATCH' | 'DELETE'
/** Routes that take a `POST`, but replace nothing: computations, logins and the lab. */
type StatelessPath =
  `v1/${'configs/plan' | 'config-diff' | 'config-promotion' | 'logout'}` | `v1/login${string}` | `v1/lab/${string}`
export type Query = Record<string, string | number | boolean | undefined>

export interface Options {
  query?: Query
  /** Text and files are sent as they are, everything else as JSON. */
  body?: unknown
  headers?: Record<string, string>
  signal?: AbortSignal
  /** Whether the response may take longer than `TIMEOUT_MS`, like a stream. */
  isLong?: boolean
}

/** The state that a write replaces. The server compares it when it applies the write. */
export type Condition = (
  | { version: string | number }
  | { isNew: true }
  /** Names the part of the query or the body that holds the condition. */
  | { checkedBy: string }
  /** Says why the write needs no condition. */
  | { unconditional: string }
) & {
  /** Names the object, for routes whose path does not. */
  object?: string
  /** Throws the conflict if a read shows it before the write. */
  check?: () => Promise<void>
  /** Reads what has changed, after the server has rejected the condition. */
  explain?: (isRepeat: boolean) => Promise<RequestError>
}

export interface WriteOptions extends Options {
  condition: Condition
}

export class RequestError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.what)
  }
}

/** Error that the console finds itself. `Dialog` shows it like one of the server. */
export const consoleError = (what: string, why: string) =>
  new RequestError({ status: 0, code: 'console', what, where: '', why, next: '' })

export const unreachable = (where: string, cause: unknown) =>
  new RequestError({ status: 0, code: 'unreachable', what: '', where, why: String(cause), next: '' })

/** Problem of a failed request. Other errors are thrown again. */
export const problemOf = (error: unknown): Problem => requestError(error).problem

/** Other errors are thrown again. */
export function requestError(error: unknown): RequestError {
  if (error instanceof RequestError) return error
  throw error
}

/** Path with encoded values: `path`v1/services/${name}``. */
export function path(parts: TemplateStringsArray, ...values: string[]): string {
  // The browser would remove these from the URL, and the request would act on something else.
  const dots = values.find((value) => value === '.' || value === '..')
  if (dots)
    throw new RequestError({
      status: 400,
      code: 'invalid',
      what: `"${dots}"`,
      where: parts.join('…'),
      why: '',
      next: '',
    })
  return parts.map((part, at) => part + (at < values.length ? encodeURIComponent(values[at]) : '')).join('')
}

/** Address below that of the page, so that the console also works below a path of a reverse proxy. */
export function address(path: string, query: Query = {}): URL {
  const url = new URL(path, new URL('.', location.href))
  for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, String(value))
  return url
}

let loginRequired: Promise<boolean> | undefined

/** Asks the server until it has answered once. */
function isLoginRequired(): Promise<boolean> {
  loginRequired ??= get<Me>('v1/me', { node: undefined }).then(
    (me) => me.login_required && !me.user,
    (error) => {
      // `trine lab serve` has no node, and so no such route.
      const isAbsent = error instanceof RequestError && error.problem.status === 404
      if (!isAbsent) loginRequired = undefined
      return false
    },
  )
  return loginRequired
}

/** Stops a request that lacks a login. The server would record it in the audit log as denied. */
async function checkLogin(where: string): Promise<void> {
  const isRequired = await isLoginRequired()
  // The user may have logged in meanwhile.
  if (!isRequired || session.login) return
  session.end()
  throw new RequestError({ status: 401, code: 'logged-out', what: '', where, why: '', next: '' })
}

export function send(method: 'GET', path: string, options?: Options): Promise<Response>
export function send(method: 'GET' | 'POST', path: StatelessPath, options?: Options): Promise<Response>
/** Forms call `write` instead, which also handles conflicts and lost replies. */
export function send(method: Method, path: string, options: WriteOptions): Promise<Response>
export async function send(
  method: 'GET' | Method,
  path: string,
  options: Partial<WriteOptions> = {},
): Promise<Response> {
  if (!session.login && !PUBLIC_PATH.test(path)) await checkLogin(`${method} /${path}`)
  const headers = new Headers(options.headers)
  if (session.login) headers.set('authorization', `Bearer ${session.login.token}`)
  const { condition } = options
  if (condition && 'version' in condition) headers.set('if-match', `"${condition.version}"`)
  if (condition && 'isNew' in condition) headers.set('if-none-match', '*')
  let body = options.body as BodyInit | undefined
  if (body !== undefined && typeof body !== 'string' && !(body instanceof Blob)) {
    headers.set('content-type', 'application/json')
    body = JSON.stringify(body)
  }
  const timeout = options.isLong ? [] : [AbortSignal.timeout(TIMEOUT_MS)]
  const signal = AbortSignal.any([...timeout, ...(options.signal ? [options.signal] : [])])
  const canChooseNode = method === 'GET' && path.startsWith('v1/') && !options.isLong
  const query = canChooseNode ? { node: answering.node, ...options.query } : options.query
  let response
  try {
    response = await fetch(address(path, query), {
      method,
      headers,
      body,
      signal,
      cache: 'no-store',
      credentials: 'omit',
    })
  } catch (error) {
    if (options.signal?.aborted) throw error
    throw unreachable(`${method} /${path}`, error)
  }
  if (!options.query || !('node' in options.query)) freshness.record(response.headers)
  if (response.ok) return response
  if (response.status === 401 && path !== 'v1/login') session.end()
  throw new RequestError(await readProblem(response, `${method} /${path}`))
}

/** Proxies and the rules for web pages respond with text instead of a problem report. */
async function readProblem(response: Response, where: string): Promise<Problem> {
  const text = await response.text()
  try {
    const problem = JSON.parse(text) as Problem
    if (problem.what) return problem
  } catch {
    // Not JSON.
  }
  return {
    status: response.status,
    code: 'other',
    what: `${response.status} ${response.statusText}`,
    where,
    why: text.slice(0, 400),
    next: '',
  }
}

export async function get<T>(path: string, query?: Query, signal?: AbortSignal): Promise<T> {
  const response = await send('GET', path, { query, signal })
  return (await response.json()) as T
}

export async function logIn(username: string, password: string): Promise<void> {
  const response = await send('POST', 'v1/login', { body: { username, password } })
  const { token, username: user } = (await response.json()) as Token
  session.begin({ token, user })
}
