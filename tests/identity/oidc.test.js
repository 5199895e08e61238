import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import { consoleLogin, launch, newPage } from './browser.js'
import { approve, CLIENT_SECRET, newKey, signed, startProvider, unsigned } from './provider.js'
import { ADMIN_PASSWORD, createCertificates, HOST, stopAll, Trine, waitFor, write } from './support.js'

const CONSOLE = `http://${HOST}:21848/`
const developer = (name) => ({ preferred_username: name, groups: ['developers'] })
const accounts = { ann: developer('ann'), bob: developer('bob'), cleo: developer('cleo'), local: developer('orders'), impostor: developer('Ann') }

let browser, provider, trine

const settings = (issuer) => `
[oidc]
issuer = "${issuer}"
ca = "ca.crt"
client_id = "trine"
client_secret_file = "${write('client.secret', CLIENT_SECRET)}"
redirect_url = "${CONSOLE}"
roles = ["dev=developers"]
`

before(async () => {
  createCertificates()
  provider = await startProvider(CONSOLE, accounts)
  trine = await Trine.start(21848, settings(provider.issuer))
  browser = await launch()
})
afterEach(() => Object.assign(provider, { forge: undefined, secretIn: undefined }))
after(async () => {
  stopAll()
  provider?.stop()
  await browser?.close()
})

const begin = (node = trine) => node.send('POST', '/v1/login/oidc')
const redeem = (body, node = trine) => node.send('POST', '/v1/login/oidc/code', undefined, body)
const logIn = async (subject) => redeem(await authorize(subject))

/** Gets a code from the provider. The console leaves it unused, because it has not begun this login. */
async function authorize(subject) {
  const { url, secret } = await begin()
  const page = await newPage(browser)
  await page.goto(url)
  const [redirect] = await Promise.all([page.waitForRequest((request) => request.url().startsWith(`${CONSOLE}?`)), approve(page, subject)])
  await page.close()
  const query = new URL(redirect.url()).searchParams
  return { secret, state: query.get('state'), code: query.get('code') }
}

function assertRefused(response, why) {
  assert.deepEqual([response.status, response.token], [403, undefined])
  assert.match(response.why, why)
}

test('the console logs in with PKCE, and returns to its page', async () => {
  const page = await newPage(browser)
  await page.goto(`${CONSOLE}#/configs`)
  await page.getByRole('button', { name: 'Use single sign-on' }).click()
  await approve(page, 'ann')
  const { user, token } = await consoleLogin(page)
  assert.deepEqual([user, page.url()], ['ann', `${CONSOLE}#/configs`])
  assert.deepEqual(await trine.rights(token), [200, 403])
  await page.close()
})

test('the CLI logs in with the device flow', async () => {
  const login = trine.startCli('login', '--sso')
  const [, url] = await waitFor(login, () => /open (\S+) and/.exec(login.err))
  const page = await newPage(browser)
  await page.goto(url, { waitUntil: 'commit' })
  await page.click('button[autofocus][form="op.deviceConfirmForm"]')
  await approve(page, 'bob')
  assert.equal((await login.ended)[0], 0, login.err)
  assert.match(await trine.cli('whoami'), /bob/)
})

test('a device gets no token without approval', async () => {
  const poll = (device_code) => trine.send('POST', '/v1/login/oidc/device/token', undefined, { device_code })
  const { device_code } = await trine.send('POST', '/v1/login/oidc/device')
  assert.deepEqual(await poll(device_code), { status: 200, slow_down: false })
  assertRefused(await poll(`guessed${device_code}`), /rejected the code/)
})

for (const place of ['header', 'form']) {
  test(`the provider may insist on the client secret in the ${place}`, async () => {
    provider.secretIn = place
    const { device_code } = await trine.send('POST', '/v1/login/oidc/device')
    assert.equal((await trine.send('POST', '/v1/login/oidc/device/token', undefined, { device_code })).status, 200)
    assert.equal((await logIn('ann')).username, 'ann')
  })
}

test('a nested claim is found, and the log names it if the setting is wrong', async () => {
  provider.forge = (claims) => signed({ ...claims, realm_access: { roles: ['developers'] } })
  const right = await Trine.start(21851, `${settings(provider.issuer)}groups_claim = "realm_access.roles"`)
  assert.equal((await redeem(await authorize('ann'), right)).username, 'ann')
  const wrong = await Trine.start(21852, `${settings(provider.issuer)}groups_claim = "roles"`)
  assertRefused(await redeem(await authorize('ann'), wrong), /groups is mapped/)
  await wrong.logged(/roles is missing.*realm_access\.roles/)
})

test('a flood of logins is limited for each client behind a proxy', async () => {
  const other = await Trine.start(21853, `trusted_proxies = ["127.0.0.0/8"]\n${settings(provider.issuer)}`)
  const body = JSON.stringify({ secret: 'a', state: 'b', code: 'c' })
  const send = async (client) => (await fetch(`${other.url}/v1/login/oidc/code`, { method: 'POST', body, headers: { 'content-type': 'application/json', 'x-forwarded-for': client } })).status
  const statuses = []
  for (let round = 0; round < 6; round++) statuses.push(...(await Promise.all(Array.from({ length: 50 }, () => send('10.0.0.1')))))
  assert.deepEqual(new Set(statuses), new Set([403, 503]))
  assert.equal(await send('10.0.0.2'), 403)
})

test('an empty or huge code does not reach the provider', async () => {
  const { url, secret } = await begin()
  const state = new URL(url).searchParams.get('state')
  for (const code of ['', 'x'.repeat(8193)]) {
    assert.match((await redeem({ secret, state, code })).why, /1 to 8192 bytes/)
    assert.match((await trine.send('POST', '/v1/login/oidc/device/token', undefined, { device_code: code })).why, /1 to 8192 bytes/)
  }
})

test('another server can finish a login, but a code works only once', async () => {
  const other = await Trine.start(21849, settings(provider.issuer))
  const grant = await authorize('ann')
  assert.equal((await redeem(grant, other)).username, 'ann')
  assertRefused(await redeem(grant), /rejected the code/)
})

test('a wrong state and a stolen code are rejected', async () => {
  const grant = await authorize('ann')
  const { url, secret } = await begin()
  const state = new URL(url).searchParams.get('state')
  assertRefused(await redeem({ ...grant, state }), /state belongs to another login/)
  assertRefused(await redeem({ secret, state, code: grant.code }), /rejected the code/)
})

for (const [name, forge, why] of [
  ['a wrong issuer', (claims) => signed({ ...claims, iss: 'https://other.example' }), /wrong issuer/],
  ['a wrong audience', (claims) => signed({ ...claims, aud: 'other' }), /wrong audience/],
  ['a wrong nonce', (claims) => signed({ ...claims, nonce: 'other' }), /wrong nonce/],
  ['a past expiry', (claims) => signed({ ...claims, exp: claims.iat - 120 }), /has expired/],
  ['a foreign signature', (claims) => signed(claims, newKey()), /not signed/],
  ['no signature', unsigned, /not signed/],
]) {
  test(`an ID token with ${name} is rejected`, async () => {
    provider.forge = forge
    assertRefused(await logIn('ann'), why)
  })
}

test('metadata of another issuer is rejected', async () => {
  const other = await Trine.start(21850, settings(`${provider.issuer}/`))
  assert.equal((await begin(other)).code, 'provider-unavailable')
  assert.deepEqual([await trine.isUp('oidc'), await other.isUp('oidc')], [true, false])
})

test('the name of a local user or of another subject is rejected', async () => {
  await trine.send('PUT', '/v1/users/orders', trine.admin, { password: ADMIN_PASSWORD })
  await logIn('ann')
  for (const subject of ['local', 'impostor']) assertRefused(await logIn(subject), /already has this name/)
})

test('a user without a mapped group is refused, and loses its sessions', async () => {
  const { token } = await logIn('cleo')
  assert.deepEqual(await trine.rights(token), [200, 403])
  accounts.cleo.groups = ['ROLE_ADMIN', 'dev']
  assertRefused(await logIn('cleo'), /groups is mapped/)
  assert.deepEqual(await trine.rights(token), [401, 401])
})

test('the logs contain no secret of a login', async () => {
  const grant = await authorize('ann')
  const { token } = await redeem(grant)
  await redeem(grant)
  const logs = await trine.logs()
  for (const secret of [CLIENT_SECRET, grant.secret, grant.code, token]) assert.ok(!logs.includes(secret), secret)
})

test('local users and sessions work while the provider is slow or down', async () => {
  const { token } = await logIn('ann')
  for (const fail of [() => (provider.hangs = true), provider.stop]) {
    fail()
    const waiting = begin()
    assert.equal((await trine.logIn('nacos', ADMIN_PASSWORD)).status, 200)
    assert.deepEqual(await trine.rights(token), [200, 403])
    assert.equal((await waiting).code, 'provider-unavailable')
  }
})
