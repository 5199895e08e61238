// Forms start empty, and a page states only what is true now. With `PICTURES=DIR`, it stores pictures in this folder.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, picture, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'
import { LASTING } from './team'

let cluster: Cluster
let browser: Browser
let tab: Tab

const button = (name: string) => tab.page.getByRole('button', { name, exact: true }).last()
const see = (text: string | RegExp) => tab.page.getByText(text).first().waitFor()
const dialog = () => tab.page.getByRole('dialog')

/** Registers an instance at the port 80 of `127.0.0.HOST`. */
const register = (service: string, host: number, fields = {}) =>
  cluster.call('POST', `v1/services/${service}/instances`, {
    ip: `127.0.0.${host}`,
    port: 80,
    metadata: LASTING,
    ...fields,
  })
const setEnabled = (service: string, host: number, enabled: boolean) =>
  cluster.call('PATCH', `v1/services/${service}/instances/127.0.0.${host}:80`, { enabled })

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start('single', { withTeam: false }), launch()])
  tab = await openTab(browser, cluster.url)
  await logIn(tab)
})
afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test('next new user does not get the password of the last', async () => {
  await openPlace(tab, ['/access', 'New user'])
  const fields = [dialog().getByLabel('User'), dialog().getByLabel('Password')]
  await fields[0].fill('ann')
  await fields[1].fill(PASSWORD)
  await button('Create').click()
  await button('ann').waitFor()
  await button('New user').click()
  expect(await Promise.all(fields.map((field) => field.inputValue()))).toEqual(['', ''])
  expect((await cluster.call('POST', 'v1/login', { username: 'ann', password: PASSWORD })).username).toBe('ann')
})

test('end of a login leaves a way to log in', async () => {
  const ann = await openTab(browser, cluster.url)
  await logIn(ann, 'ann')
  await openPlace(ann, ['/access'])
  await cluster.call('PUT', 'v1/users/ann', { password: `${PASSWORD}-before` })
  await cluster.call('PUT', 'v1/users/ann', { password: PASSWORD })
  await ann.page.getByRole('heading', { name: 'Your login has ended' }).waitFor()
  for (let press = 0; press < 3; press++) await ann.page.keyboard.press('Escape')
  await ann.page.getByRole('dialog').waitFor()
  expect(await ann.page.getByText(/no login/i).count()).toBe(0)
  await picture(ann, 'forms-login')
  await logIn(ann, 'ann')
  await ann.page.getByRole('button', { name: 'Log out' }).waitFor()
  expect(ann.faults).toEqual([])
  await ann.page.close()
})

test('verdict of a drain survives a change of tab, and ends with the drain', async () => {
  const { page } = tab
  await Promise.all([register('drained', 1), register('drained', 2)])
  await openPlace(tab, ['/service/DEFAULT_GROUP/drained', '127.0.0.1:80', 'Drain'])
  await dialog().getByLabel('Seconds to wait').fill('0')
  await button('Drain').click()
  const verdict = page.getByRole('heading', { name: '127.0.0.1:80 can be stopped' })
  await verdict.waitFor()
  for (const name of ['History', 'Instances']) await page.getByRole('tab', { name }).click()
  await verdict.waitFor()
  await picture(tab, 'forms-drained')

  await setEnabled('drained', 1, true)
  await see('Do not stop it')
  await picture(tab, 'forms-withdrawn')
  await setEnabled('drained', 1, false)
  await button('Enable').waitFor()
  expect(await verdict.count()).toBe(0)
})

test('service whose instances are all disabled is listed as not serving', async () => {
  await Promise.all([register('paused', 1), register('paused', 2)])
  await Promise.all([setEnabled('paused', 1, false), setEnabled('paused', 2, false)])
  await openPlace(tab, ['/services'])
  const row = tab.page.getByRole('row', { name: 'paused' })
  await row.getByRole('cell', { name: '0 / 2' }).waitFor()
  await tab.page.getByRole('tab', { name: 'Not serving' }).click()
  await expect.poll(() => tab.page.getByRole('row').count()).toBe(2)
  await picture(tab, 'forms-disabled')
  await setEnabled('paused', 1, true)
  await openPlace(tab, ['/services'])
  await row.getByRole('cell', { name: '1 / 2' }).waitFor()
})

test('form explains an instance in its own cluster, or in the one that is typed', async () => {
  const { page } = tab
  await register('regional', 1, { cluster: 'BJ' })
  await openPlace(tab, ['/explain'])
  await page.getByRole('textbox', { name: 'Service' }).fill('regional')
  await page.getByPlaceholder('10.0.0.1:8080').fill('127.0.0.1:80')
  await button('Explain').click()
  await page.getByRole('heading', { name: /lists 127.0.0.1:80/ }).waitFor()
  await see('about the cluster BJ')
  await picture(tab, 'forms-explain')
  await page.getByRole('textbox', { name: 'Cluster' }).fill('SH')
  await button('Explain').click()
  await page.getByRole('heading', { name: /does not list 127.0.0.1:80/ }).waitFor()
  await see('about the cluster SH')
})

test('deleting metadata works for an added key, and is refused for a registered one', async () => {
  const route = 'v1/services/labelled/instances/127.0.0.1:80'
  await register('labelled', 1, { metadata: { ...LASTING, zone: 'a' } })
  await cluster.call('PATCH', route, { metadata: { added: '1' } })
  const remove = async (line: string) => {
    await button('Weight and metadata').click()
    const field = dialog().getByLabel('Metadata')
    await field.fill((await field.inputValue()).replace(line, ''))
    await button('Save').click()
  }
  await openPlace(tab, ['/service/DEFAULT_GROUP/labelled', '127.0.0.1:80'])
  await remove('added=1')
  await dialog().waitFor({ state: 'detached' })
  await tab.page.getByText('added', { exact: true }).waitFor({ state: 'detached' })
  await remove('zone=a')
  await see('Not deleted: zone')
  await picture(tab, 'forms-metadata')
  expect((await cluster.call('GET', route)).metadata).toEqual({ ...LASTING, zone: 'a' })
})

test('holder of a lock is shown on a phone', async () => {
  const { page } = tab
  await cluster.call('PUT', 'v1/locks/nightly-report', { owner: 'reports-7d9f8b6c5-x2k4q', ttl_ms: 600_000 })
  await openPlace(tab, ['/locks'])
  const size = page.viewportSize()!
  await page.setViewportSize({ width: 360, height: 700 })
  const holder = page.getByRole('cell', { name: 'reports-7d9f8b6c5-x2k4q' })
  expect(await holder.evaluate((cell) => cell.clientWidth > 0 && cell.scrollWidth <= cell.clientWidth)).toBe(true)
  await picture(tab, 'forms-lock')
  await page.setViewportSize(size)
})

test('audit log turns back one page at a time', async () => {
  for (let number = 0; number < 201; number++) await cluster.call('PUT', `v1/configs/audited-${number}`, 'a=1')
  await openPlace(tab, ['/audit?event=config.publish'])
  const first = tab.page.getByRole('table').getByRole('row').nth(1)
  for (const [name, number] of [
    ['Older', 100],
    ['Older', 0],
    ['Newer', 100],
    ['Newer', 200],
  ] as const) {
    await button(`${name} records`).click()
    await first.getByText(new RegExp(`audited-${number}$`)).waitFor()
    if (number === 0) await picture(tab, 'forms-audit')
  }
  expect(await button('Newer records').count()).toBe(0)
})

test('permissions for cache keys and locks are granted', async () => {
  await cluster.call('PUT', 'v1/roles/shop/users/ann')
  for (const kind of ['Cache keys', 'Locks']) {
    await openPlace(tab, ['/access?role=shop', 'Add a permission'])
    await dialog().getByLabel('Resources').selectOption({ label: kind })
    await dialog().getByLabel('Name, in which').fill('shop:*')
    await dialog().getByLabel('Action').selectOption('rw')
    await picture(tab, 'forms-permission')
    await button('Save').click()
    await dialog().waitFor({ state: 'detached' })
  }
  const { token } = await cluster.call('POST', 'v1/login', { username: 'ann', password: PASSWORD })
  const put = async (path: string, body: object) => {
    const headers = { authorization: `Bearer ${token}` }
    return (await fetch(cluster.url + path, { method: 'PUT', headers, body: JSON.stringify(body) })).ok
  }
  const allowed = (name: string) =>
    Promise.all([put(`v1/cache/keys/${name}`, { value: '1' }), put(`v1/locks/${name}`, { owner: 'ann', ttl_ms: 1000 })])
  expect([await allowed('shop:1'), await allowed('bank:1')]).toEqual([
    [true, true],
    [false, false],
  ])
})
