import assert from 'node:assert/strict'
import { once } from 'node:events'
import { request } from 'node:http'
import { createServer } from 'node:net'
import { after, before, test } from 'node:test'
import { consoleLogin, launch, newPage } from './browser.js'
import { ADMIN_PASSWORD, createCertificates, folder, HOST, run, start, stopAll, Trine, waitFor, write } from './support.js'

const LDAP = `ldap://${HOST}:21389`
const LDAPS = `ldaps://${HOST}:21636`
const PASSWORD = 'directory password'
const DEVELOPERS = ['ann', 'bob', 'cleo', 'dan', 'eve', 'fay', 'gus', 'hal', 'ida', 'jo', 'nacos', 'Kim', 'fleet']

// With `bind_anon_dn`, a bind with an empty password succeeds, as in Active Directory.
const CONFIG = `
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
modulepath /usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
TLSCertificateFile ${folder}/server.crt
TLSCertificateKeyFile ${folder}/server.key
database mdb
directory ${folder}
dbnosync
suffix o=test
rootdn cn=root,o=test
rootpw secret
access to * by anonymous auth
`

const person = (name, password = PASSWORD) => `dn: uid=${name},o=test\nobjectClass: account\nobjectClass: simpleSecurityObject\nuid: ${name}\nuserPassword: ${password}\n`
const group = (name, members) => `dn: cn=${name},o=test\nobjectClass: groupOfNames\ncn: ${name}\n${members.map((it) => `member: uid=${it},o=test\n`).join('')}`
const modify = (...records) => run('ldapmodify', ['-a', '-x', '-H', LDAP, '-D', 'cn=root,o=test', '-w', 'secret'], records.join('\n'))
const settings = (url, trust = 'ca = "ca.crt"') => `
[ldap]
url = "${url}"
${trust}
bind_dn = "cn=root,o=test"
bind_password_file = "${write('ldap.password', 'secret')}"
base_dn = "o=test"
roles = ["dev=cn=developers,o=test", "ROLE_ADMIN=cn=admins,o=test"]
`

let slapd, trine

before(async () => {
  createCertificates()
  slapd = start('slapd', ['-d', 'none', '-f', write('slapd.conf', CONFIG), '-h', `${LDAP} ${LDAPS}`])
  await waitFor(slapd, () => modify('dn: o=test\nobjectClass: organization\no: test\n'))
  modify(...[...DEVELOPERS, 'boss', 'visitor'].map((name) => person(name)), group('developers', DEVELOPERS), group('admins', ['boss']), group('guests', ['visitor']))
  trine = await Trine.start(21848, settings(LDAPS))
})
after(stopAll)

test('groups decide the permissions', async () => {
  assert.deepEqual(await trine.rights((await trine.logIn('ann', PASSWORD)).token), [200, 403])
  assert.deepEqual(await trine.rights((await trine.logIn('boss', PASSWORD)).token), [200, 200])
  assert.match((await trine.logIn('visitor', PASSWORD)).why, /groups is mapped/)
  await trine.logged(/no mapped group.*cn=guests,o=test/)
})

test('the console logs in', async (t) => {
  const browser = await launch()
  t.after(() => browser.close())
  const page = await newPage(browser)
  await page.goto(trine.url)
  await page.fill('[name=user]', 'bob')
  await page.fill('[name=password]', PASSWORD)
  await page.keyboard.press('Enter')
  assert.equal((await consoleLogin(page)).user, 'bob')
  await page.evaluate(() => (location.hash = '/access'))
  await page.getByText('You are logged in as bob').waitFor()
  assert.equal(await page.getByRole('button', { name: 'Change password' }).count(), 0)
})

test('the CLI logs in', async () => {
  await trine.cli('login', 'cleo', '--password-file', write('cleo.password', PASSWORD))
  assert.match(await trine.cli('whoami'), /cleo/)
})

test('Nacos clients log in, or send the password with each request', async () => {
  const credentials = new URLSearchParams({ username: 'Dan', password: PASSWORD })
  assert.equal((await trine.send('GET', `/nacos/v1/ns/instance/list?serviceName=a&${credentials}`)).status, 200)
  const login = await fetch(`${trine.url}/nacos/v1/auth/login`, { method: 'POST', body: credentials })
  assert.deepEqual(await trine.rights((await login.json()).accessToken), [200, 403])
})

test('an empty password is rejected, although the directory accepts it', async () => {
  run('ldapwhoami', ['-x', '-H', LDAP, '-D', 'uid=ann,o=test', '-w', ''])
  for (const password of ['', '\0']) assert.equal((await trine.logIn('ann', password)).status, 401)
})

test('filter injection is rejected', async () => {
  for (const name of ['*', 'bos*', 'boss)(uid=*', '\\62oss', 'boss\0', ' boss', 'boss ', 'ｂoss', 'boß', 'bo\u00adss']) assert.equal((await trine.logIn(name, PASSWORD)).status, 401, name)
})

test('the name of a local user is rejected', async () => {
  assert.equal((await trine.logIn('nacos', PASSWORD)).status, 401)
  assert.match((await trine.logIn('NACOS', PASSWORD)).why, /already has this name/)
})

test('wrong passwords are limited across spellings of a name', async () => {
  for (const name of ['eve', 'Eve', 'eVe', 'evE', 'EVE']) assert.equal((await trine.logIn(name, `wrong ${name}`)).status, 401)
  assert.match((await trine.logIn('EVe', PASSWORD)).why, /too many failed logins/)
})

test('a removed user cannot keep access', async () => {
  const { token } = await trine.logIn('fay', PASSWORD)
  assert.equal((await trine.send('PUT', '/v1/me/password', token, { old_password: PASSWORD, new_password: 'my own password' })).status, 409)
  modify('dn: uid=fay,o=test\nchangetype: delete\n')
  await trine.send('DELETE', '/v1/users/fay', trine.admin)
  assert.deepEqual(await trine.rights(token), [401, 401])
  assert.equal((await trine.logIn('fay', PASSWORD)).status, 401)
})

test('a name that passes to another person gives its former owner nothing', async () => {
  await trine.logIn('hal', PASSWORD)
  const { token } = await trine.logIn('hal', PASSWORD)
  modify('dn: uid=hal,o=test\nchangetype: delete\n', person('hal', 'successor'), 'dn: cn=admins,o=test\nchangetype: modify\nadd: member\nmember: uid=hal,o=test\n')
  const refused = await trine.logIn('hal', 'successor')
  assert.deepEqual(await trine.rights(token), [200, 403])
  assert.match(refused.why, /already has this name/)
  await trine.send('DELETE', '/v1/users/hal', trine.admin)
  assert.equal((await trine.logIn('hal', 'successor')).status, 200)
  assert.equal((await trine.logIn('hal', PASSWORD)).status, 401)
})

test('a session under a second name does not outlive the user', async () => {
  modify('dn: uid=ida,o=test\nchangetype: modify\nadd: uid\nuid: alias\n')
  const { token } = await trine.logIn('alias', PASSWORD)
  assert.deepEqual(await trine.rights(token), [200, 403])
  await trine.logIn('ida', PASSWORD)
  await trine.send('DELETE', '/v1/users/ida', trine.admin)
  assert.deepEqual(await trine.rights(token), [401, 401])
})

test('a recent login does not let another address guess without limit', async () => {
  async function guess(password) {
    const options = { method: 'POST', localAddress: '127.0.0.2', headers: { 'content-type': 'application/json' } }
    const [response] = await once(request(`${trine.url}/v1/login`, options).end(JSON.stringify({ username: 'jo', password })), 'response')
    return response.resume().statusCode
  }
  await trine.logIn('jo', PASSWORD)
  for (const wrong of 'abcde') assert.equal(await guess(wrong), 401)
  assert.equal((await trine.logIn('jo', PASSWORD)).status, 200)
  assert.equal(await guess(PASSWORD), await guess('f'))
})

test('a recent login does not let its own address guess without limit', async () => {
  await trine.logIn('jo', PASSWORD)
  for (const wrong of 'vwxyz') assert.equal((await trine.logIn('jo', wrong)).status, 401)
  assert.equal((await trine.logIn('jo', PASSWORD)).status, 429)
})

test('500 clients log in at once', async () => {
  const logins = await Promise.all(Array.from({ length: 500 }, () => trine.logIn('fleet', PASSWORD)))
  assert.deepEqual(new Set(logins.map((it) => it.status)), new Set([200]))
})

test('people with any letters in their names log in, and can be deleted', async () => {
  await trine.cli('login', 'nacos', '--password-file', 'admin.password')
  for (const [index, name] of ["O'Brien", 'ann+ops', '张伟', 'Émile'].entries()) {
    modify(`${person(`p${index}`)}uid: ${name}\n`, `dn: cn=developers,o=test\nchangetype: modify\nadd: member\nmember: uid=p${index},o=test\n`)
    const { username, token } = await trine.logIn(name, PASSWORD)
    assert.equal(username, name.toLowerCase())
    assert.deepEqual(await trine.rights(token), [200, 403])
    await trine.cli('user', 'delete', username)
    assert.deepEqual(await trine.rights(token), [401, 401])
  }
})

test("POSIX groups are searched with the directory's spelling", async () => {
  modify('dn: cn=posix,o=test\nobjectClass: posixGroup\ncn: posix\ngidNumber: 1\nmemberUid: Kim\n')
  const other = await Trine.start(21852, `${settings(LDAPS).replace('cn=developers', 'cn=posix')}group_filter = "(memberUid={user})"`)
  assert.equal((await other.logIn('kIM', PASSWORD)).username, 'kim')
})

test('logins fail over from a silent and a stopped server', async () => {
  const silent = createServer((socket) => socket.on('error', () => {}).unref()).unref()
  await once(silent.listen(21637, HOST), 'listening')
  const other = await Trine.start(21853, settings(`ldaps://${HOST}:21637 ldaps://${HOST}:21638 ${LDAPS}`))
  assert.equal((await other.logIn('ann', PASSWORD)).status, 200)
  assert.equal((await other.logIn('ann', 'wrong')).status, 401)
  assert.ok(await other.isUp('ldap'))
  await other.logged(/LDAP server unavailable.*21637/)
})

test('StartTLS works, and both kinds of TLS verify the certificate', async () => {
  for (const [port, text, status] of [[21849, settings(LDAP), 200], [21850, settings(LDAP, ''), 503], [21851, settings(LDAPS, ''), 503]]) {
    const other = await Trine.start(port, text)
    assert.equal((await other.logIn('ann', PASSWORD)).status, status, text)
    assert.equal(await other.isUp('ldap'), status === 200)
  }
})

test('local users and sessions work while the directory is slow or down', async () => {
  const { token } = await trine.logIn('ann', PASSWORD)
  for (const signal of ['SIGSTOP', 'SIGKILL']) {
    slapd.kill(signal)
    const waiting = Array.from({ length: 80 }, () => trine.logIn('gus', PASSWORD))
    // A new user's password has not been verified before, so its login needs a worker thread.
    await trine.send('PUT', `/v1/users/${signal}`, trine.admin, { password: ADMIN_PASSWORD })
    assert.equal((await trine.logIn(signal, ADMIN_PASSWORD)).status, 200)
    assert.deepEqual(await trine.rights(token), [200, 403])
    for (const { status } of await Promise.all(waiting)) assert.equal(status, 503)
  }
})

test('the logs name users, but no passwords', async () => {
  const logs = await trine.logs()
  assert.match(logs, /boss/)
  assert.match(logs, /"actor":"visitor"/)
  for (const secret of [PASSWORD, 'directory+password', 'wrong Eve']) assert.ok(!logs.includes(secret), secret)
})
