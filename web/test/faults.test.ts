// The faults on the Cluster page of `trine dev`, also while the node of the page is down.

import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startTrine } from '../../tests/launcher/launcher.mjs'
import { violations, withAxe } from './accessibility'
import { launch, openTab } from './browser'

let dev: Awaited<ReturnType<typeof startTrine>>
let browser: Browser
let first: string
let lab: string

beforeAll(async () => {
  dev = await startTrine('dev', '--demo')
  ;[first, lab] = [`http://${dev.api.split(',')[0]}/`, `http://${dev.lab}/`]
  browser = await launch()
})
afterAll(async () => {
  await browser?.close()
  dev?.stop()
})

const faults = async () => (await fetch(`${lab}v1/lab/faults`)).json()

test.each([1280, 800, 390])('each member shows its version at a width of %i', async (width) => {
  const { version } = await (await fetch(`${first}v1/status`)).json()
  const { page } = await openTab(browser, `${first}#/cluster`, width)
  await page.getByRole('cell', { name: version, exact: true }).nth(2).scrollIntoViewIfNeeded()
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `members-${width}.png`) })
  await page.close()
})

test.each([1280, 390])('links are cut and healed at a width of %i', async (width) => {
  const { page, faults: errors } = await openTab(browser, `${first}#/cluster`, width)
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  await page.getByLabel('One way').check()
  await press('Cut the link')
  await press('Cut off n3')
  await page.getByText('n2 ↔ n3').waitFor()
  expect((await faults()).cut.map(String)).toEqual(['n1,n2', 'n1,n3', 'n2,n3', 'n3,n1', 'n3,n2'])
  await withAxe(page)
  expect(await violations(page)).toEqual([])
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `faults-${width}.png`) })
  await press('Heal n1 → n2')
  await expect.poll(async () => (await faults()).cut.length, { timeout: 60_000 }).toBe(4)
  await press('Heal all links')
  await page.getByText('All nodes are connected.').waitFor()
  expect(errors).toEqual([])
  await page.close()
})

test('the console outlives its node, and all others', async () => {
  const [{ page }, other] = [await openTab(browser, `${first}#/cluster`), await openTab(browser, `${first}#/services`)]
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  await other.page.getByText('payments').first().waitFor()
  await press('Kill n1')
  await page.waitForURL(`${lab}#/cluster`)
  await other.page.getByRole('button', { name: 'Continue at the lab’s port' }).click()
  await other.page.waitForURL(`${lab}#/services`)
  await other.page.getByText('payments').first().waitFor()
  await other.page.close()

  await press('Stop n2')
  await press('Kill n3')
  await page.getByRole('button', { name: 'Start n3' }).waitFor()
  await page.reload()
  for (const node of ['n1', 'n2', 'n3']) await press(`Start ${node}`)
  await page.getByText('All nodes are connected.').waitFor()
})
