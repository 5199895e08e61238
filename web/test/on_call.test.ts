// What has changed in production, and how to undo it.

import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'

const PATIENCE = { timeout: 60_000 }
const CHANGES = '/changes?namespace=prod'
const NAMES = ['cart.yaml', 'checkout.yaml', 'invoice.yaml', 'orders.yaml', 'stock.yaml']
/** Changes that the server returns by default. */
const CHANGES_PAGE = 50

let cluster: Cluster
let browser: Browser
/** May write everything. */
let ann: Tab
/** May read and approve only the group SHOP of prod. */
let bob: Tab

const button = ({ page }: Tab, name: string) => page.getByRole('button', { name, exact: true }).last()
const rows = ({ page }: Tab) =>
  page
    .getByRole('row')
    .filter({ has: page.getByRole('cell') })
    .allInnerTexts()
const expectRows = (tab: Tab, ...patterns: RegExp[]) =>
  expect.poll(() => rows(tab), PATIENCE).toEqual(patterns.map((pattern) => expect.stringMatching(pattern)))
const picture = ({ page }: Tab, name: string) =>
  process.env.PICTURES && page.screenshot({ path: join(process.env.PICTURES, `on-call-${name}.png`) })

const text = (timeout: number) => `timeout: ${timeout}\npassword: hunter${timeout}\n`
const read = async (namespace: string, name: string) =>
  (await cluster.call('GET', `v1/configs/${name}?namespace=${namespace}&group=SHOP`)).content

function publish(namespace: string, names: string[], timeout: number, note: string) {
  const configs = names.map((data_id) => ({ namespace, group: 'SHOP', data_id, type: 'yaml', content: text(timeout) }))
  return cluster.call('POST', `v1/configs?note=${note}`, configs)
}

async function open(user: string, permissions: Record<string, string>) {
  await cluster.call('PUT', `v1/users/${user}`, { password: PASSWORD })
  await cluster.call('PUT', `v1/roles/${user}/users/${user}`)
  for (const [resource, action] of Object.entries(permissions))
    await cluster.call('PUT', `v1/roles/${user}/permissions?resource=${resource}&action=${action}`)
  const tab = await openTab(browser, cluster.url)
  await withAxe(tab.page)
  await logIn(tab, user)
  return tab
}

async function openChange(tab: Tab, note: string, list = CHANGES) {
  await openPlace(tab, [list])
  await tab.page.getByRole('link', { name: note }).click()
  await button(tab, 'Revert').waitFor()
}

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start('single', { withTeam: false }), launch()])
  for (const namespace of ['prod', 'dev']) {
    await cluster.call('PUT', `v1/namespaces/${namespace}`)
    await publish(namespace, NAMES, 30, 'First release')
  }
  await publish('prod', NAMES, 1, 'Fail faster')
  await cluster.call('PUT', 'v1/namespaces/prod/protection')
  await cluster.call('PUT', 'v1/configs/vat.yaml?namespace=prod&group=TAX&bypass=Outage', 'rate: 19')
  ann = await open('ann', { '*:*:*': 'rw' })
  bob = await open('bob', { 'prod:SHOP:*': 'r', 'approve/prod:SHOP:*': 'w' })
})
afterEach(() => expect([...ann.faults, ...bob.faults]).toEqual([]))
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test('everybody sees the changes of the configs they may read', async () => {
  await openPlace(ann, [CHANGES])
  await expectRows(ann, /vat.yaml\s+nacos\s+Review bypassed/, /Fail faster\s+5 configs/, /First release/)
  await openPlace(bob, [CHANGES])
  await expectRows(bob, /Fail faster/, /First release/)
  await openChange(bob, 'Fail faster')
  await expect.poll(() => bob.page.getByText('timeout: 30').count(), PATIENCE).toBe(NAMES.length)
  expect(await bob.page.locator('#page').innerText()).not.toContain('hunter')
  await bob.page.getByText('you need permission to write').waitFor()
  expect(await button(bob, 'Revert').isDisabled()).toBe(true)
})

test('lists filter by group and sort by time', async () => {
  await openPlace(ann, ['/configs?namespace=prod'])
  expect((await rows(ann))[0]).toContain('cart.yaml')
  await ann.page.getByLabel('Order', { exact: true }).selectOption('By last change')
  await expect.poll(async () => (await rows(ann))[0], PATIENCE).toContain('vat.yaml')
  await cluster.call('PUT', 'v1/services/cart?namespace=prod&group=SHOP')
  await cluster.call('PUT', 'v1/services/vat?namespace=prod&group=TAX')
  for (const list of ['configs', 'services', 'changes']) {
    await openPlace(ann, [`/${list}?namespace=prod`])
    await picture(ann, list)
    await ann.page.getByLabel('Filter by group').fill('TAX')
    await expectRows(ann, /vat/)
    expect(await ann.page.locator('.command code').innerText()).toContain('--group TAX')
  }
})

test('one approval reverts five configs', async () => {
  await openChange(ann, 'Fail faster')
  await ann.page.getByText('timeout: 30').first().waitFor()
  await picture(ann, 'change')
  await button(ann, 'Revert').click()
  await button(ann, 'Submit request').click()
  await ann.page.getByText('bob, nacos').waitFor()
  await picture(ann, 'approvers')
  expect(await read('prod', 'cart.yaml')).toBe(text(1))

  await openPlace(bob, ['/config/SHOP/cart.yaml?namespace=prod'])
  const pending = bob.page.getByRole('link', { name: 'Request 1 by ann is pending' })
  await pending.waitFor()
  await picture(bob, 'pending')
  expect(await violations(bob.page)).toEqual([])
  await pending.click()
  await button(bob, 'Approve').click()
  await bob.page.getByRole('dialog').getByRole('button', { name: 'Approve' }).click()
  await bob.page.getByRole('link', { name: 'View or revert' }).click()
  await bob.page.getByRole('link', { name: 'Request 1, approved by bob' }).waitFor()
  for (const name of NAMES) expect(await read('prod', name)).toBe(text(30))
})

test('only a protected namespace has the band, on every page', async () => {
  const band = () => ann.page.locator('.protected-band b').allInnerTexts()
  const pages = ['', 'services', 'config/SHOP/cart.yaml', 'changes', 'cluster'].map((page) => `/${page}?namespace=prod`)
  for (const hash of [...pages, '/compare?namespace=dev&to=prod', '/review/1']) {
    await openPlace(ann, [hash])
    await expect.poll(band, PATIENCE).toEqual(['prod'])
  }
  await openPlace(ann, ['/configs?namespace=dev'])
  expect(await band()).toEqual([])
})

test('a revert without a review says what it will delete', async () => {
  await publish('dev', ['cart.yaml', 'coupons.yaml'], 2, 'Add coupons')
  await openChange(ann, 'Add coupons', '/changes?namespace=dev')
  await button(ann, 'Revert').click()
  await ann.page.getByText('1 config that this change created will be deleted').waitFor()
  await picture(ann, 'revert')
  await button(ann, 'Revert').click()
  await expectRows(ann, /Revert change/, /Add coupons/, /First release/)
  expect(await read('dev', 'cart.yaml')).toBe(text(30))
  await expect(read('dev', 'coupons.yaml')).rejects.toThrow('404')
})

test('a revert fails as a whole if a config has changed since', async () => {
  await publish('dev', NAMES, 3, 'Tune')
  await openChange(ann, 'Tune', '/changes?namespace=dev')
  await button(ann, 'Revert').click()
  await publish('dev', ['cart.yaml'], 4, 'Meanwhile')
  await button(ann, 'Revert').click()
  await ann.page.getByRole('dialog').getByRole('alert').getByText('cart.yaml').waitFor()
  await picture(ann, 'conflict')
  await button(ann, 'Cancel').click()
  await ann.page.getByText('Changed again since').waitFor()
  await picture(ann, 'superseded')
  expect(await button(ann, 'Revert').isDisabled()).toBe(true)
  expect(await read('dev', 'stock.yaml')).toBe(text(3))
})

test('older changes are on further pages and in longer periods', async () => {
  for (let step = 0; step <= CHANGES_PAGE; step++) await publish('public', ['cart.yaml'], step, `Step ${step}`)
  await openPlace(ann, ['/changes', 'Older'])
  await expectRows(ann, /Step 0/)
  await ann.page.getByRole('tab', { name: '7 days' }).click()
  await ann.page.getByRole('link', { name: `Step ${CHANGES_PAGE}` }).waitFor()

  await ann.page.clock.setFixedTime(Date.now() + 25 * 3_600_000)
  await openPlace(ann, [CHANGES, '24 hours', 'Show the last 30 days'])
  await ann.page.getByRole('link', { name: 'First release' }).waitFor()
})
