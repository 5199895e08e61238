// Runs the commands and settings of the manual's recipe. Only its addresses and its folder are replaced.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { consoleLogin, launch, newPage } from '../browser.js'
import { createCertificates, folder, HOST, start, stopAll, Trine, waitFor, write } from '../support.js'

const KEYCLOAK = `https://${HOST}:21443`
const PASSWORD = 'keycloak password'
const START_TIMEOUT_MS = 600_000
// The optimizing compiler costs more time than it saves in such short runs.
const JAVA_OPTIONS = '-XX:TieredStopAtLevel=1'
const ENV = {
  PATH: `${process.env.KEYCLOAK_HOME}/bin:${process.env.PATH}`,
  LC_ALL: 'C.UTF-8',
  JAVA_OPTS_APPEND: JAVA_OPTIONS,
  KC_OPTS: `${JAVA_OPTIONS} -Duser.home=${folder}`,
  KC_BOOTSTRAP_ADMIN_USERNAME: 'admin',
  KC_BOOTSTRAP_ADMIN_PASSWORD: PASSWORD,
  KC_CLI_PASSWORD: PASSWORD,
}

const recipe = readFileSync(new URL('../../../docs/operate/sso.md', import.meta.url), 'utf8')
  .split('\n## Log in with Keycloak\n')[1]
  .replaceAll('https://sso.example.com', KEYCLOAK)
  .replaceAll('https://trine.example.com', `http://${HOST}:21848`)
  .replaceAll('/etc/trine', folder)
const blocks = (language) => [...recipe.matchAll(new RegExp(`^\`\`\`${language}.*?\n(.*?)^\`\`\``, 'gms'))].map((match) => match[1])
const [logInAsAdmin, ...commands] = blocks('sh')
const [withGroups, withRealmRoles] = blocks('toml')

const NAMES = ["o'brien", 'ann+ops@example.com', '张伟']
/** The realm that the recipe assumes. */
const REALM = {
  realm: 'company',
  enabled: true,
  groups: [{ name: 'platform' }, { name: 'engineering' }, { name: 'guests', subGroups: [{ name: 'platform' }] }],
  roles: { realm: [{ name: 'trine-admin' }] },
  // Otherwise Keycloak would ask for a complete profile at the first login.
  requiredActions: [{ alias: 'VERIFY_PROFILE', providerId: 'VERIFY_PROFILE', enabled: false }],
  users: [
    { username: 'boss', groups: ['/platform'] },
    { username: 'visitor', groups: ['/guests/platform'] },
    { username: 'operator', realmRoles: ['trine-admin'] },
    ...NAMES.map((username) => ({ username, groups: ['/engineering'] })),
  ].map((user) => ({ ...user, enabled: true, credentials: [{ type: 'password', value: PASSWORD }] })),
}

let browser, trine

before(async () => {
  createCertificates()
  const listen = ['--http-host', HOST, '--https-port', '21443', '--hostname', KEYCLOAK, '--cache', 'local']
  const tls = ['--https-certificate-file', `${folder}/server.crt`, '--https-certificate-key-file', `${folder}/server.key`]
  const keycloak = start('nice', ['kc.sh', 'start', '--optimized', ...listen, ...tls], ENV)
  // The script passes this signal on to its JVM, which would survive a SIGKILL.
  keycloak.stopSignal = 'SIGTERM'
  await waitFor(keycloak, () => keycloak.out.includes('Listening on'), START_TIMEOUT_MS)
  const script = [
    'keytool -importcert -noprompt -file ca.crt -keystore trust.p12 -storepass unprotected',
    `kcadm.sh config truststore --trustpass unprotected ${folder}/trust.p12`,
    logInAsAdmin,
    `kcadm.sh create realms -f ${write('realm.json', JSON.stringify(REALM))}`,
    ...commands,
  ]
  const shell = start('nice', ['bash', '-euc', script.join('\n')], ENV)
  assert.equal((await shell.ended)[0], 0, shell.err + keycloak.out)
  trine = await Trine.start(21848, withGroups)
  await trine.send('PUT', '/v1/roles/developer/users/nacos', trine.admin)
  await trine.send('PUT', '/v1/roles/developer/permissions?resource=public:*:*&action=rw', trine.admin)
  browser = await launch()
})
after(async () => {
  stopAll()
  await browser?.close()
})

async function signIn(page, name) {
  await page.fill('#username', name)
  await page.fill('#password', PASSWORD)
  await page.click('#kc-login')
}

async function openConsole(t, name) {
  const page = await newPage(browser)
  t.after(() => page.close())
  await page.goto(trine.url)
  await page.getByRole('button', { name: 'Use single sign-on' }).click()
  await signIn(page, name)
  return page
}

async function logInWithCli(node, name) {
  const login = node.startCli('login', '--sso')
  const [, url] = await waitFor(login, () => /open (\S+) and/.exec(login.err))
  const page = await newPage(browser)
  await page.goto(url)
  await signIn(page, name)
  await page.click('[name=accept]')
  assert.equal((await login.ended)[0], 0, login.err)
  await page.close()
}

test('the console logs in, and groups decide the permissions', async (t) => {
  const { token } = await consoleLogin(await openConsole(t, 'boss'))
  assert.deepEqual(await trine.rights(token), [200, 200])
})

test('the CLI logs in, although the client requires PKCE', async () => {
  await logInWithCli(trine, 'boss')
  assert.match(await trine.cli('whoami'), /boss/)
})

for (const name of NAMES) {
  test(`${name} logs in`, async (t) => {
    const { user, token } = await consoleLogin(await openConsole(t, name))
    assert.equal(user, name)
    assert.deepEqual(await trine.rights(token), [200, 403])
  })
}

test('a subgroup with a mapped name gives no role, and is logged', async (t) => {
  await openConsole(t, 'visitor')
  await trine.logged(/no mapped group.*\/guests\/platform/)
})

test('realm roles can replace groups', async () => {
  const other = await Trine.start(21849, withRealmRoles)
  await logInWithCli(other, 'operator')
  assert.match(await other.cli('user', 'list'), /operator.*ROLE_ADMIN/)
})

test("a wrong client secret is logged in Keycloak's words", async () => {
  write('wrong.secret', 'outdated')
  const other = await Trine.start(21850, withGroups.replace('oidc.secret', 'wrong.secret'))
  assert.equal((await other.send('POST', '/v1/login/oidc/device')).status, 503)
  await other.logged(/Invalid client credentials/)
})
