// The life of a Spring config: promoted three times, reviewed and reverted, while an application listens.
// With PICTURES, it stores a picture of each screen in this folder.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'

const ROUTE = 'v1/configs/orders.yaml?namespace='
const CONFIG = '/config/DEFAULT_GROUP/orders.yaml?namespace=prod'
const PATIENCE = { timeout: 60_000 }
const OWN_KEYS = [
  'logging.level.com.example.order',
  'spring.data.redis.host',
  'spring.datasource.hikari.maximum-pool-size',
  'spring.datasource.url',
  'spring.datasource.username',
  'spring.kafka.bootstrap-servers',
]

let cluster: Cluster
let browser: Browser
let ann: Tab
let bob: Tab
let dev = readFileSync('test/orders.yaml', 'utf8')
/** What prod should contain. It has its own values, a comment of its own, and CRLF. */
let prod = dev
  .replaceAll('dev', 'prod')
  .replace('maximum-pool-size: 10', 'maximum-pool-size: 80 # Ask the DBA first.')
  .replace('order: debug', 'order: warn')
  .replaceAll('\n', '\r\n')
let received = ''
let pictures = 0

const click = ({ page }: Tab, name: string) => page.getByRole('button', { name, exact: true }).last().click()
const see = ({ page }: Tab, text: string) => page.getByText(text).first().waitFor()
const ownKeys = async () => (await cluster.call('GET', `${ROUTE}prod`)).own_keys

async function picture({ page }: Tab, name: string) {
  if (process.env.PICTURES)
    await page.screenshot({ path: join(process.env.PICTURES, `promotion-${++pictures}-${name}.png`) })
}

/** Checks that the page is accessible and shows no password. */
async function inspect(tab: Tab, name: string) {
  await picture(tab, name)
  expect(await tab.page.content()).not.toContain('hunter-')
  expect(await violations(tab.page)).toEqual([])
}

async function changeDev(old: string, text: string) {
  dev = dev.replace(old, text)
  await cluster.call('PUT', `${ROUTE}dev`, dev)
}

/** Changes dev, and expects the same in prod after the next promotion. */
async function develop(old: string, text: string) {
  prod = prod.replace(old.replaceAll('\n', '\r\n'), text.replaceAll('\n', '\r\n'))
  await changeDev(old, text)
}

async function preview(summary: string) {
  await openPlace(ann, ['/configs?namespace=dev'])
  await ann.page.getByRole('link', { name: 'Compare namespaces' }).click()
  await ann.page.getByLabel('Target').selectOption('prod')
  await see(ann, summary)
  await ann.page.getByLabel('orders.yaml').check()
  await inspect(ann, 'comparison')
  await click(ann, 'Preview promotion (1)')
  await see(ann, 'Now in prod')
}

async function submit(note: string) {
  await see(ann, 'Note for the reviewer')
  // The field has the focus, so it needs no click.
  await ann.page.keyboard.press('Control+a')
  await ann.page.keyboard.insertText(note)
  await click(ann, 'Submit request')
  await see(ann, 'Another person must approve')
}

async function request(note: string) {
  await ann.page.getByRole('button', { name: 'Request review', disabled: false }).waitFor()
  await inspect(ann, 'preview')
  await click(ann, 'Request review')
  await submit(note)
}

/** Bob reads these texts in Ann's request and approves it. The application then has exactly `prod`. */
async function approve(...texts: string[]) {
  await openPlace(bob, [new URL(ann.page.url()).hash])
  for (const text of texts) await see(bob, text)
  await inspect(bob, 'review')
  await click(bob, 'Approve')
  await inspect(bob, 'approval')
  await bob.page.getByRole('dialog').getByRole('button', { name: 'Approve' }).click()
  await bob.page.getByText('Approved', { exact: true }).waitFor()
  await expect.poll(() => received, PATIENCE).toBe(prod)
}

/** Choosing from a list counts twice, because a person has to open it first. */
async function countClicks({ page }: Tab, act: () => Promise<void>) {
  const counter = await page.evaluateHandle(() => {
    const counter = { clicks: 0 }
    addEventListener('pointerdown', () => counter.clicks++, true)
    addEventListener('change', ({ target }) => (counter.clicks += target instanceof HTMLSelectElement ? 2 : 0), true)
    return counter
  })
  await act()
  return (await counter.jsonValue()).clicks
}

async function createUser(user: string, permissions: Record<string, string>) {
  await cluster.call('PUT', `v1/users/${user}`, { password: PASSWORD })
  await cluster.call('PUT', `v1/roles/${user}/users/${user}`)
  for (const [resource, action] of Object.entries(permissions))
    await cluster.call('PUT', `v1/roles/${user}/permissions?resource=${resource}&action=${action}`)
  const tab = await openTab(browser, cluster.url, 1280, 1000)
  await logIn(tab, user)
  await withAxe(tab.page)
  return tab
}

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start('single', { withTeam: false }), launch()])
  for (const [namespace, text] of Object.entries({ dev, prod })) {
    await cluster.call('PUT', `v1/namespaces/${namespace}`)
    await cluster.call('PUT', `${ROUTE}${namespace}&type=yaml`, text)
  }
  await cluster.call('PUT', 'v1/namespaces/prod/protection')
  await cluster.runApplication(
    1,
    { namespace: 'prod', name: 'orders.yaml', address: '10.0.0.1:80' },
    (text) => (received = text),
  )
  ann = await createUser('ann', { '*:*:*': 'rw' })
  bob = await createUser('bob', { '*:*:*': 'r', 'approve/prod:*:*': 'w' })
})
afterEach(() => expect([...ann.faults, ...bob.faults]).toEqual([]))
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test('the first promotion selects nothing, and marks keys on request', async () => {
  await develop('unpaid-timeout: 30m', 'unpaid-timeout: 15m')
  await preview('11 keys differ')
  expect(await ann.page.getByRole('checkbox', { checked: true }).count()).toBe(0)
  await inspect(ann, 'no-choice')
  await ann.page.getByLabel('unpaid-timeout').check()
  for (const key of OWN_KEYS) await ann.page.getByRole('row').filter({ hasText: key }).getByLabel('Remember').check()
  await request('Close unpaid orders sooner')
  await approve('1 changed key', 'New own keys', '1 listener receives', ...OWN_KEYS)
  expect(await ownKeys()).toEqual(OWN_KEYS)
})

test('the second promotion adds, removes and postpones keys', async () => {
  await develop('    one-click: false\n', '    one-click: false\n    gift-cards: true\n')
  await develop('  legacy-export: true\n', '')
  await develop('limit: 20000', 'limit: 30000')
  await changeDev('discount-percent: 0', 'discount-percent: 25')
  await preview('8 keys differ')
  await click(ann, 'Select all')
  await ann.page.getByRole('button', { name: 'Request review', disabled: false }).waitFor()
  for (const text of ['Left out: prod keeps this key', 'Left out: looks like a secret']) await see(ann, text)
  await ann.page.getByLabel('order.legacy-export').check()
  await ann.page.getByLabel('order.discount-percent').uncheck()
  await request('Gift cards')
  await approve('3 changed keys', 'order.payment.channels[id=wechat].limit')
  expect(await ownKeys()).toEqual(OWN_KEYS)
})

test('the third promotion needs no click on a key', async () => {
  prod = prod.replace('discount-percent: 0', 'discount-percent: 25')
  const clicks = await countClicks(ann, async () => {
    await preview('5 keys differ')
    await click(ann, 'Select all')
    await request('Spring sale')
  })
  expect(clicks).toBe(8)
  await approve('1 changed key', 'order.discount-percent')
  await see(bob, 'Delivered to 1 of 1 listener.')
  await inspect(bob, 'delivered')
  await openPlace(ann, ['/compare?namespace=dev&to=prod'])
  await see(ann, '4 keys differ')
  await inspect(ann, 'only-secrets')
})

test('a revert brings the old value back to the application', async () => {
  prod = prod.replace('discount-percent: 25', 'discount-percent: 0')
  await openPlace(ann, ['/changes?namespace=prod'])
  await inspect(ann, 'changes')
  await ann.page.getByRole('link', { name: 'Spring sale' }).click()
  await see(ann, 'order.discount-percent')
  await inspect(ann, 'change')
  await click(ann, 'Revert')
  await submit('The sale starts tomorrow')
  await approve('1 changed key', 'order.discount-percent')
  expect(await ownKeys()).toEqual(OWN_KEYS)
})

test('an edit of own keys is reviewed', async () => {
  await openPlace(ann, [CONFIG, 'Edit own keys'])
  await ann.page.getByLabel(OWN_KEYS[0]).uncheck()
  await picture(ann, 'own-keys')
  await ann.page.getByLabel('Find a key').fill('threads')
  await ann.page.getByLabel('server.tomcat.threads.max').check()
  await click(ann, 'Continue')
  await submit('Prod sizes its own thread pool')
  expect(await ownKeys()).toEqual(OWN_KEYS)
  await approve('No longer own keys', OWN_KEYS[0], 'server.tomcat.threads.max')
  expect(await ownKeys()).toEqual(['server.tomcat.threads.max', ...OWN_KEYS.slice(1)])
})

test('the editor keeps CRLF, and opening it creates no draft', async () => {
  prod = prod.replace('port: 8080', 'port: 8088\r\n  address: 0.0.0.0')
  await openPlace(ann, [CONFIG])
  await ann.page.getByText('port: 8080').click()
  await see(ann, 'Who has this text')
  for (const key of ['End', 'Backspace', '8', 'Enter']) await ann.page.keyboard.press(key)
  await ann.page.keyboard.insertText('address: 0.0.0.0')
  await see(ann, 'server.address')
  await picture(ann, 'editor')
  await click(ann, 'Request review')
  await submit('Another port')
  await approve('2 changed keys')
})
