// A real OIDC provider. Its login page accepts any password. Tests can make it hang, or replace its ID tokens.

import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import Provider from 'oidc-provider'
import { folder } from './support.js'

export const CLIENT_SECRET = 'a secret: with+signs'
export const newKey = () => generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey
const KEY = newKey()

const encode = (value) => Buffer.from(JSON.stringify(value)).toString('base64url')
export const unsigned = (claims) => `${encode({ alg: 'none' })}.${encode(claims)}.`

export function signed(claims, key = KEY) {
  const message = `${encode({ alg: 'RS256', kid: 'key' })}.${encode(claims)}`
  return `${message}.${sign('sha256', Buffer.from(message), key).toString('base64url')}`
}

/** `accounts` has the claims of each subject. */
export async function startProvider(redirectUrl, accounts) {
  const server = createServer({ cert: readFileSync(`${folder}/server.crt`), key: readFileSync(`${folder}/server.key`) })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const control = {
    issuer: `https://127.0.0.1:${server.address().port}`,
    hangs: false,
    /** If set, the only place in which the client may send its secret: `header` or `form`. */
    secretIn: undefined,
    /** If set, makes the ID token from the true claims. */
    forge: undefined,
    stop() {
      server.close()
      server.closeAllConnections()
    },
  }
  const grants = ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code']
  const provider = new Provider(control.issuer, {
    clients: [{ client_id: 'trine', client_secret: CLIENT_SECRET, redirect_uris: [redirectUrl], grant_types: grants }],
    claims: { openid: ['sub'], profile: ['preferred_username', 'groups'] },
    cookies: { keys: ['test'] },
    features: { deviceFlow: { enabled: true } },
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...accounts[sub] }) }),
    jwks: { keys: [{ ...KEY.export({ format: 'jwk' }), kid: 'key' }] },
    pkce: { required: () => true },
  })
  provider.use(async (context, next) => {
    const secretIn = context.get('authorization') ? 'header' : 'form'
    if (['/token', '/device/auth'].includes(context.path) && control.secretIn && control.secretIn !== secretIn) {
      context.status = 401
      context.body = { error: 'invalid_client' }
      return
    }
    await next()
    const token = context.body?.id_token
    if (token && control.forge) context.body.id_token = control.forge(JSON.parse(Buffer.from(token.split('.')[1], 'base64url')))
  })
  const handle = provider.callback()
  server.on('request', (request, response) => control.hangs || handle(request, response))
  return control
}

/** Logs in on the provider's pages, and gives consent. */
export async function approve(page, subject) {
  await page.fill('[name=login]', subject)
  await page.fill('[name=password]', 'any')
  await page.getByRole('button', { name: 'Sign-in' }).click()
  await page.getByRole('button', { name: 'Continue' }).click()
}
