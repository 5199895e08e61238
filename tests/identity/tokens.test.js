import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { stopAll, Trine, waitFor, write } from './support.js'

let trine
const command = async (...args) => (await trine.cli('token', ...args, '--token-file', write('admin.token', trine.admin))).trim()

before(async () => (trine = await Trine.start(21848)))
after(stopAll)

test('a token has its role on both APIs until it is revoked', async () => {
  const token = await command('create', 'ci', '--role', 'dev')
  const nacos = async () => (await trine.send('GET', `/nacos/v1/ns/instance/list?serviceName=a&accessToken=${token}`)).status
  assert.deepEqual(await trine.rights(token), [200, 403])
  assert.equal(await nacos(), 200)
  assert.match(await trine.cli('whoami', '--token-file', write('ci.token', token)), /token:ci/)
  assert.equal((await trine.send('POST', '/v1/tokens', token, { name: 'more', role: 'ROLE_ADMIN' })).status, 403)
  const list = await command('list')
  assert.match(list, /ci\s+dev/)
  assert.ok(!(list + trine.process.out + trine.process.err).includes(token.split('.')[1]))
  await command('revoke', 'ci')
  assert.deepEqual(await trine.rights(token), [401, 401])
  assert.equal(await nacos(), 403)
})

test('a token expires', async () => {
  const token = await command('create', 'short', '--role', 'dev', '--expires', '1s')
  await waitFor(trine.process, async () => /expired/.test((await trine.send('GET', '/v1/services', token)).why))
})

test('revocation ends an open stream of events', async () => {
  const token = await command('create', 'watcher', '--role', 'ROLE_ADMIN')
  const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' }
  const stream = await fetch(`${trine.url}/v1/events?topics=status`, { headers, signal: AbortSignal.timeout(30_000) })
  assert.equal(stream.status, 200)
  await command('revoke', 'watcher')
  assert.match(await stream.text(), /unknown or revoked/)
})

test('a token cannot be exchanged for a session or a password', async () => {
  const token = await command('create', 'root', '--role', 'ROLE_ADMIN')
  assert.equal((await trine.logIn('token:root', token)).status, 401)
  assert.equal((await trine.send('POST', '/nacos/v1/auth/login', token)).accessToken, undefined)
  assert.equal((await trine.send('PUT', '/v1/users/token:root', token, { password: 'a new password' })).status, 400)
})
