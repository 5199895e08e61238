// An import accounts for each item of its archive. With `PICTURES=DIR`, it stores pictures in this folder.

import { execFileSync } from 'node:child_process'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, picture, type Tab } from './browser'
import { Cluster } from './cluster'

let cluster: Cluster
let browser: Browser
let tab: Tab

const ZIP = `
import json, sys, zipfile, io
buffer = io.BytesIO()
with zipfile.ZipFile(buffer, 'w') as archive:
    for name, content in json.loads(sys.argv[1]).items():
        archive.writestr(name, content)
sys.stdout.buffer.write(buffer.getvalue())`

const dialog = () => tab.page.getByRole('dialog')
const press = (name: string) => dialog().getByRole('button', { name }).click()
const listed = () => dialog().getByRole('listitem').allInnerTexts()
const stored = async (group: string) =>
  (await cluster.call('GET', `v1/configs?group=${group}`)).items.map(({ data_id }: { data_id: string }) => data_id)

async function importFiles(files: Record<string, string>) {
  const buffer = execFileSync('python3', ['-c', ZIP, JSON.stringify(files)])
  await openPlace(tab, ['/configs', 'Import'])
  await dialog().getByLabel('Archive').setInputFiles({ name: 'configs.zip', mimeType: 'application/zip', buffer })
  await press('Import')
}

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

test('conflicts are all named first, and nothing is imported', async () => {
  // More than fit into the window.
  const names = Array.from({ length: 40 }, (_, at) => `b${at + 10}`)
  for (const name of names) await cluster.call('PUT', `v1/configs/${name}?group=SHOP`, 'old')
  await importFiles(Object.fromEntries(['a', ...names].map((name) => [`SHOP/${name}`, 'new'])))
  await dialog().getByRole('heading', { name: 'Nothing was imported' }).waitFor()
  await picture(tab, 'import-conflicts')
  expect(await listed()).toEqual(names.map((name) => `SHOP/${name}`))
  expect(await stored('SHOP')).toEqual(names)

  await dialog().getByLabel('Skip it').check()
  await press('Import')
  await dialog().getByRole('heading', { name: '1 config imported' }).waitFor()
  expect(await listed()).toEqual(names.map((name) => expect.stringContaining(`SHOP/${name}`)))
  expect(await stored('SHOP')).toEqual(['a', ...names])
})

test('failed configs and other files are listed until the report is closed', async () => {
  await importFiles({ 'PAY/a': '1', 'PAY/empty': '', 'README.md': 'Our configs' })
  await dialog().getByRole('heading', { name: 'The import is incomplete' }).waitFor()
  await picture(tab, 'import-report')
  expect(await listed()).toEqual([expect.stringMatching(/^PAY\/empty\s+\w+/), 'README.md'])
  await press('Close')
  await dialog().waitFor({ state: 'detached' })
})

test('repeated import is no conflict', async () => {
  await importFiles({ 'PAY/a': '1', 'PAY/b': '2' })
  await tab.page.getByRole('status').getByText('1 config imported, 1 unchanged').waitFor()
  expect(await stored('PAY')).toEqual(['a', 'b'])
})
