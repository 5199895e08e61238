// Searching, validating, comparing and promoting configs, with their notes and masked secrets.

import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster } from './cluster'

const CONFIG = '/config/DEFAULT_GROUP/catalog.yaml?namespace='
const PATIENCE = { timeout: 60_000 }

let cluster: Cluster
let browser: Browser
let tab: Tab

const yaml = (discount: number, stage: string) =>
  `discount-percent: ${discount}\ndatabase:\n  url: mysql://${stage}-db/shop\n  password: hunter-${stage}\n`
const put = (namespace: string, text: string) =>
  cluster.call('PUT', `v1/configs/catalog.yaml?namespace=${namespace}&type=yaml`, text)
const content = async (namespace: string) =>
  (await cluster.call('GET', `v1/configs/catalog.yaml?namespace=${namespace}`)).content
const click = (name: string) => tab.page.getByRole('button', { name, exact: true }).last().click()
const see = (text: string) => tab.page.getByText(text).first().waitFor()

const picture = (name: string) =>
  process.env.PICTURES && tab.page.screenshot({ path: join(process.env.PICTURES, `environments-${name}.png`) })

/** Checks that the page shows no password. */
async function inspect(name: string) {
  await picture(name)
  expect(await tab.page.content()).not.toContain('hunter-')
}

async function preview(to: string) {
  await openPlace(tab, ['/compare?namespace=dev'])
  await tab.page.getByLabel('Target').selectOption(to)
  await see('database.url')
  await see(`Missing in ${to}`)
  await click('Select this page')
  await inspect('compare')
  await click('Preview promotion (2)')
  await see('No key is selected.')
  await tab.page.getByLabel('discount-percent').check()
  await tab.page.getByRole('row', { name: 'mysql://dev-db' }).getByLabel('Remember').check()
  await tab.page.getByText(/trine config promote .* --keep \S+database.url/).waitFor()
}

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  for (const namespace of ['dev', 'test', 'prod']) {
    await cluster.call('PUT', `v1/namespaces/${namespace}`)
    await put(namespace, yaml(namespace === 'dev' ? 25 : 0, namespace))
  }
  await cluster.call('PUT', 'v1/configs/routes.json?namespace=dev', '{}')
  await cluster.call(
    'POST',
    'v1/configs',
    Array.from({ length: 30 }, (_, at) => ({ data_id: `bulk-${at}`, content: 'a' })),
  )
  await cluster.call('POST', 'v1/services/catalog/instances?namespace=prod', {
    ip: '10.0.0.7',
    port: 80,
    ephemeral: false,
    metadata: { token: 'hunter-7' },
  })
  tab = await openTab(browser, cluster.url)
  await logIn(tab)
})
afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser?.close()
  await cluster?.stop()
})

test('search crosses namespaces, has pages, and masks secrets until they are clicked', async () => {
  const { page } = tab
  await openPlace(tab, ['/configs'])
  await inspect('configs')
  await page.getByRole('link', { name: 'Find in all namespaces' }).click()
  await page.getByLabel('Text to find').fill('BULK')
  await click('Next')
  await see('bulk-9')
  await page.getByLabel('Text to find').fill('HUNTER')
  await see('prod · DEFAULT_GROUP')
  await inspect('search')
  await click('Show the masked value')
  await see('hunter-test')
  await page.getByRole('tab', { name: 'Instances' }).click()
  await inspect('instances')
  await page.getByRole('link', { name: '10.0.0.7:80' }).click()
  expect(page.url()).toContain('catalog?namespace=prod')
})

test('promotion keeps the keys that are left out, and stops if the target has changed', async () => {
  await preview('test')
  await tab.page.getByLabel('Note').fill('Spring sale')
  await tab.page.getByRole('button', { name: 'Publish 2 configs', disabled: false }).waitFor()
  await inspect('preview')
  await put('test', yaml(5, 'test'))
  await click('Publish 2 configs to test')
  await click('Preview again')
  await tab.page.getByRole('cell', { name: '5', exact: true }).waitFor()
  await click('Publish 2 configs to test')
  await see('1 config differs, and 1 is equal.')
  await see('database.password')
  await tab.page.getByLabel('Show own keys').check()
  await see('database.url')
  await inspect('unfolded')
  expect(await content('test')).toBe(yaml(25, 'test'))
  await openPlace(tab, [`${CONFIG}test`, 'History'])
  await see('Spring sale')
  await see('1 changed key')
  await inspect('history')
})

test('promotion into a protected namespace becomes a change request', async () => {
  await cluster.call('PUT', 'v1/namespaces/prod/protection')
  await preview('prod')
  await click('Request review')
  await tab.page.getByLabel('Note for the reviewer').fill('Spring sale')
  await click('Submit request')
  await see('Another person must approve')
  await inspect('request')
  expect((await cluster.call('GET', 'v1/change-requests/1')).changes[0].after.content).toBe(yaml(25, 'prod'))
  expect(await content('prod')).toBe(yaml(0, 'prod'))
})

test('invalid text shows its position, and needs an explicit override', async () => {
  const { page } = tab
  await openPlace(tab, [`${CONFIG}test`])
  // `fill` selects the text by script, and its input can arrive before the editor has noticed that selection.
  await page.getByRole('textbox', { name: 'catalog.yaml' }).press('Control+a')
  await page.keyboard.insertText('a: 1\na: 2')
  await see('Line 2, column 1: duplicate key')
  await page.getByLabel('Note').fill('On purpose')
  await click('Publish')
  await click('Cancel')
  expect(await content('test')).toBe(yaml(25, 'test'))
  await click('Publish')
  await page.getByLabel('I accept').check()
  await inspect('invalid')
  await click('Publish anyway')
  await expect.poll(() => content('test'), PATIENCE).toBe('a: 1\na: 2')
  expect((await cluster.call('GET', 'v1/configs/catalog.yaml/history?namespace=test')).changes[0].note).toBe(
    'On purpose',
  )
})

test('cloning onto an existing config shows the difference, and replaces it', async () => {
  await put('test', yaml(25, 'test'))
  await openPlace(tab, [`${CONFIG}dev`, 'Clone'])
  await tab.page.getByRole('dialog').getByRole('combobox').selectOption('test')
  await click('Clone')
  await see('catalog.yaml in test already exists')
  await see('database.password')
  await inspect('clone')
  await click('Replace')
  await see('catalog.yaml was published')
  expect(await content('test')).toBe(yaml(25, 'dev'))
})

test('a config without readable keys is edited or copied', async () => {
  await cluster.call('PUT', 'v1/configs/catalog.yaml?namespace=test&allow_invalid=true', 'a: [1\n')
  const promote = () => openPlace(tab, ['/compare?namespace=dev&to=test', 'Select this page', 'Preview promotion'])
  await promote()
  await see('cannot be promoted by key')
  await see('discount-percent: 25')
  await picture('obstacle')
  await tab.page.getByRole('link', { name: 'Open in the editor' }).click()
  await tab.page.getByRole('textbox', { name: 'catalog.yaml' }).getByText('a: [1').waitFor()
  await see('discount-percent: 25')
  await see('secrets may be visible')
  await picture('by-hand')
  await promote()
  await click('Copy the whole config')
  await see('including own keys and secrets')
  await click('Publish 1 config to test')
  await expect.poll(() => content('test'), PATIENCE).toBe(yaml(25, 'dev'))
})
