// API tokens, external users and the audit log.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import type { User } from '../src/api/types'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'

const PATIENCE = { timeout: 60_000 }
/** Records that the server returns by default. */
const AUDIT_PAGE = 100

let cluster: Cluster
let browser: Browser
let tab: Tab
let secret: string

const button = (name: string, { page } = tab) => page.getByRole('button', { name, exact: true })
const rows = (name: string) =>
  tab.page
    .getByRole('table', { name })
    .getByRole('row')
    .filter({ has: tab.page.getByRole('cell') })
const records = () => rows('Audit log').allInnerTexts()

/** Status of a request with the token. */
async function statusOf(path: string) {
  const response = await fetch(cluster.url + path, { headers: { authorization: `Bearer ${secret}` } })
  return response.status
}

async function createToken(name: string, expires: string) {
  await openPlace(tab, ['/access', 'New token'])
  const dialog = tab.page.getByRole('dialog')
  await dialog.getByLabel('Name').fill(name)
  await dialog.getByLabel('Role').fill('deployer')
  await dialog.getByLabel('Expires').selectOption({ label: expires })
  await button('Create').click()
}

/** Logs in, in a browser to which `ann` appears as a user from LDAP. `tests/identity` has the real providers. */
async function openWithExternalAnn(user: string) {
  const other = await openTab(browser, cluster.url)
  await other.page.route(/\/v1\/(me|users)(\?|$)/, async (route) => {
    const response = await route.fetch()
    const json = await response.json()
    const ann = json.user === 'ann' ? json : json.items?.find(({ name }: User) => name === 'ann')
    if (ann) ann.provider = 'ldap'
    await route.fulfill({ response, json })
  })
  await logIn(other, user)
  return other
}

async function close({ page, faults }: Tab) {
  await page.unrouteAll({ behavior: 'wait' })
  await page.close()
  expect(faults).toEqual([])
}

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  await cluster.call('PUT', 'v1/users/ann', { password: PASSWORD })
  await cluster.call('PUT', 'v1/roles/developer/users/ann')
  await cluster.call('PUT', 'v1/roles/developer/permissions?resource=public:*:*&action=r')
  tab = await openTab(browser, cluster.url)
  await withAxe(tab.page)
  await logIn(tab)
})
afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test.each(['', '#/lab'])('a visit to /%s without a login is not denied', async (hash) => {
  const visitor = await openTab(browser, cluster.url + hash)
  await visitor.page.getByLabel('Password').waitFor()
  // The audit log is written later, so an empty one would prove nothing. It records each 401.
  const denied = []
  for (const request of await visitor.page.requests()) {
    const response = await request.response()
    if (response?.status() === 401) denied.push(request.url())
  }
  expect(denied).toEqual([])
  await close(visitor)
})

test('secret of a new token is shown once, and never stored', async () => {
  const { page } = tab
  await createToken('pipeline', 'in 7 days')
  secret = await page.locator('.created code').innerText()
  expect(await statusOf('v1/namespaces')).toBe(200)
  expect(await violations(page)).toEqual([])
  // Without HTTPS, there is no clipboard.
  await button('Copy the token').click()
  expect(await page.evaluate(() => String(getSelection()))).toBe(secret)
  await button('I have saved it').click()
  await button('pipeline').click()
  expect(await page.content()).not.toContain(secret)
  expect(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage, location.href]))).not.toContain(secret)
  const [token] = (await cluster.call('GET', 'v1/tokens')).items
  expect(Date.parse(token.expires_at) - Date.parse(token.created_at)).toBe(7 * 86_400_000)
})

test('token gets the permissions that are added to its role', async () => {
  expect(await statusOf('v1/configs')).toBe(403)
  await openPlace(tab, ['/access', 'pipeline', 'Edit the role', 'Add a permission', 'Save'])
  await button('Remove').waitFor()
  expect(await statusOf('v1/configs')).toBe(200)
})

test('name of an existing token is refused with the reason', async () => {
  await createToken('pipeline', 'never')
  await tab.page.getByRole('dialog').getByText('The token pipeline already exists').waitFor()
  // The console has only looked the name up. This attempt gives the audit log a failure.
  await expect(cluster.call('POST', 'v1/tokens', { name: 'pipeline', role: 'deployer' })).rejects.toThrow('409')
})

test('revocations first show the instances that they end', async () => {
  const body = new URLSearchParams({ serviceName: 'builds', ip: '127.0.0.9', port: '80', accessToken: secret })
  await cluster.call('PUT', 'v1/roles/deployer/permissions?resource=public:*:naming/builds&action=rw')
  await expect
    .poll(
      async () => (await fetch(new URL('/nacos/v1/ns/instance', tab.page.url()), { method: 'POST', body })).status,
      PATIENCE,
    )
    .toBe(200)
  await expect
    .poll(async () => (await cluster.call('GET', 'v1/registrations?user=token:pipeline')).items.length, PATIENCE)
    .toBe(1)
  await openPlace(tab, ['/access', 'pipeline', 'Revoke'])
  await tab.page.getByRole('dialog').getByText('Instances that leave traffic: 1, for example of builds').waitFor()
})

test('revoked token leaves the list and loses its access', async () => {
  await openPlace(tab, ['/access', 'pipeline', 'Revoke'])
  await tab.page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click()
  await tab.page.getByText('No tokens found').waitFor()
  expect(await statusOf('v1/configs')).toBe(401)
})

test('list marks tokens that have expired or have lost their role', async () => {
  await cluster.call('POST', 'v1/tokens', { name: 'brief', role: 'developer', ttl_s: 1 })
  await createToken('orphan', 'never')
  await button('I have saved it').click()
  await cluster.call('DELETE', 'v1/roles/deployer')
  const listed = () => openPlace(tab, ['/access']).then(() => rows('API tokens').allInnerTexts())
  await expect
    .poll(listed, PATIENCE)
    .toEqual([expect.stringMatching(/brief.*expired/s), expect.stringMatching(/orphan.*role deleted.*never/s)])
})

test('only local users have edits of password and roles', async () => {
  const edits = ({ page }: Tab) => page.locator('.detail').getByRole('button').allInnerTexts()
  await openPlace(tab, ['/access', 'ann'])
  await expect
    .poll(() => edits(tab), PATIENCE)
    .toEqual(['Edit the role', 'Take this role away', 'Give a role', 'Set password', 'Delete'])
  const admin = await openWithExternalAnn('nacos')
  await openPlace(admin, ['/access', 'ann'])
  await expect.poll(() => edits(admin), PATIENCE).toEqual(['Edit the role', 'Delete'])
  await button('Change password', admin).waitFor()
  await close(admin)
})

test('external reader is offered no password, tokens or audit log', async () => {
  const ann = await openWithExternalAnn('ann')
  await openPlace(ann, ['/access'])
  await ann.page.getByText('You are logged in as ann').waitFor()
  expect(await ann.page.getByText(/Change password|API tokens|Audit log/).count()).toBe(0)
  await openPlace(ann, ['/audit'])
  await ann.page.getByRole('alert').waitFor()
  expect(await ann.page.getByRole('table').count()).toBe(0)
  await close(ann)
})

test('audit log is searched by action, resource, result and user', async () => {
  const { page } = tab
  await openPlace(tab, ['/access'])
  await page.getByRole('link', { name: 'Audit log' }).click()
  await page.getByRole('searchbox', { name: 'Action' }).fill('token.')
  await page.getByRole('searchbox', { name: 'Resource' }).fill('pipeline')
  const [revoked, refused, created] = [
    /nacos.*token\.revoke.*ok$/s,
    /token\.create.*failed$/s,
    /token\.create.*ok$/s,
  ].map((text) => expect.stringMatching(text))
  await expect.poll(records, PATIENCE).toEqual([revoked, refused, created])
  await page.getByLabel('Result').selectOption('failed')
  await page.reload()
  await expect.poll(records, PATIENCE).toEqual([refused])
  await page.getByText('trine audit --action token. --contains pipeline --result failed').waitFor()
  await page.getByRole('searchbox', { name: 'User' }).fill('ann')
  await page.getByText('No records match').waitFor()
})

test('audit log turns pages, and reads the newest records again', async () => {
  const publish = (name: string) => cluster.call('PUT', `v1/configs/${name}`, 'a=1')
  await publish('oldest')
  for (let number = 0; number < AUDIT_PAGE; number++) await publish(`config-${number}`)
  await openPlace(tab, ['/audit?event=config.publish&contains=public/', 'Older records'])
  await expect.poll(records, PATIENCE).toEqual([expect.stringContaining('oldest')])
  await button('Newest records').click()
  await expect.poll(records, PATIENCE).toHaveLength(AUDIT_PAGE)
  await publish('latest')
  await button('Newest records').click()
  await rows('Audit log').first().getByText('latest').waitFor()
})
