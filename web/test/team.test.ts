// A working day of the team in `team.ts`. With `PICTURES=DIR`, it stores pictures in this folder.

import { readFileSync } from 'node:fs'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster } from './cluster'
import { ENVIRONMENTS } from './team'

const PATIENCE = { timeout: 60_000 }

let cluster: Cluster
let browser: Browser
let admin: Tab
let courier: Tab

const picture = ({ page }: Tab, name: string) =>
  process.env.PICTURES && page.screenshot({ path: `${process.env.PICTURES}/team-${name}.png` })

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start('auto'), launch()])
  admin = await openTab(browser, cluster.url)
  courier = await openTab(browser, `${cluster.url}#/configs`)
  await Promise.all([logIn(admin), logIn(courier, 'courier')])
})
afterEach(() => expect([...admin.faults, ...courier.faults]).toEqual([]))
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test('fixture has the size of a team', async () => {
  await expect
    .poll(async () => (await cluster.call('GET', 'v1/status')).counts, PATIENCE)
    .toMatchObject({ configs: 1080, instances: 1100 })
  expect((await cluster.call('GET', 'v1/users')).count).toBe(26 + 1)
})

test('user of one group starts in its namespace, and sees only that group', async () => {
  const { page } = courier
  await page.getByRole('link', { name: 'order-1.yaml' }).waitFor()
  expect(await page.getByRole('table').getAttribute('aria-rowcount')).toBe(`${54 + 1}`)
  await page.getByRole('link', { name: 'Services 11' }).click()
  await page.getByRole('link', { name: 'order-11', exact: true }).waitFor()
  expect(await page.getByRole('alert').count()).toBe(0)
})

test('overview shows an unhealthy instance of another namespace to those who may read it', async () => {
  await admin.page.getByText('No node or instance is unhealthy').waitFor()
  const metadata = {
    'preserved.heart.beat.interval': '500',
    'preserved.heart.beat.timeout': '1000',
    'preserved.ip.delete.timeout': '600000',
  }
  await cluster.call('POST', 'v1/services/pay-3/instances?namespace=mall-prod&group=PAY', {
    ip: '127.9.9.9',
    port: 80,
    metadata,
  })
  const warning = admin.page.getByRole('link', { name: /pay-3 ?: 1 of 6 instances is unhealthy.*mall-prod/ })
  await warning.scrollIntoViewIfNeeded()
  expect(await admin.page.getByText('No node or instance is unhealthy').count()).toBe(0)
  await picture(admin, 'overview')
  await warning.click()
  await admin.page.getByRole('button', { name: '127.9.9.9:80' }).waitFor()
  await openPlace(courier, ['/?namespace=mall-prod'])
  await courier.page.getByText('nor any instance that you may read').waitFor()
})

test('deleted config is found and restored, and both steps name the namespace', async () => {
  const { page } = courier
  const route = 'v1/configs/order-7.yaml?namespace=mall-prod&group=ORDER'
  const { content } = await cluster.call('GET', route)
  await cluster.call('DELETE', 'v1/configs/pay-7.yaml?namespace=mall-prod&group=PAY')
  await openPlace(courier, ['/config/ORDER/order-7.yaml?namespace=mall-prod', 'Delete'])
  await page.getByRole('dialog').getByText('Namespace mall-prod').waitFor()
  await picture(courier, 'delete')
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('link', { name: 'Deleted configs' }).click()
  const deleted = page.getByRole('table', { name: 'Deleted configs' }).getByRole('link')
  await expect.poll(() => deleted.allInnerTexts(), PATIENCE).toEqual(['order-7.yaml'])
  await picture(courier, 'deleted')
  await deleted.click()
  await page.getByRole('button', { name: 'Restore revision' }).click()
  await page.locator('aside').getByText('Namespace mall-prod').waitFor()
  await picture(courier, 'restore')
  await page.getByRole('button', { name: 'Publish', exact: true }).click()
  await expect.poll(() => cluster.call('GET', route), PATIENCE).toMatchObject({ content, type: 'yaml' })
})

test('user shows all namespaces, and a permission is removed at its role, which names the affected', async () => {
  const { page } = admin
  await openPlace(admin, ['/access', 'order-dev-2'])
  const row = page.getByRole('table', { name: 'Users' }).locator('.line', { hasText: 'order-dev-2' })
  for (const namespace of ENVIRONMENTS) await row.getByText(namespace).waitFor()
  expect(await page.getByRole('button', { name: 'Remove' }).count()).toBe(0)
  await picture(admin, 'users')
  await page.getByRole('button', { name: 'Edit the role' }).click()
  await page.getByRole('button', { name: 'Remove' }).first().click()
  await page.getByRole('dialog').getByText('order-dev-1, order-dev-2, order-dev-3, order-dev-4, order-dev-5').waitFor()
  await picture(admin, 'roles')
  await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
  await row.getByText('mall-dev').waitFor({ state: 'detached' })
})

test('audit log exports all pages of a time range', async () => {
  const { page } = admin
  await openPlace(admin, ['/audit?event=instance.register'])
  await page.getByLabel('Until').fill('2001-01-01T00:00')
  await page.getByText('No records match').waitFor()
  await page.getByLabel('Until').fill('2999-01-01T00:00')
  await page.getByRole('table').waitFor()
  await page.getByLabel('From', { exact: true }).fill('2998-01-01T00:00')
  await page.getByText('No records match').waitFor()
  await page.getByLabel('From', { exact: true }).fill('2001-01-01T00:00')
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Export' }).click(),
  ])
  const ids = readFileSync(await file.path(), 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line).id)
  expect([ids.length, new Set(ids).size]).toEqual([1100, 1100])
  await picture(admin, 'audit')
})

test('failing webhook is reported, and only administrators see why', async () => {
  await cluster.call('PUT', 'v1/configs/app?namespace=announced', 'a=1')
  await openPlace(admin, ['/'])
  await admin.page.getByRole('link', { name: 'Webhook chat: events cannot be delivered' }).click()
  await admin.page.getByRole('table', { name: 'Webhooks' }).getByText('failing:').scrollIntoViewIfNeeded()
  await picture(admin, 'webhooks')
  await openPlace(courier, ['/cluster'])
  expect(await courier.page.getByRole('table', { name: 'Webhooks' }).count()).toBe(0)
})
