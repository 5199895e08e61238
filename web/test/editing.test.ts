// Configs in the hands of two users, with replies that are late or lost. With `PICTURES=DIR`, it stores pictures in this folder.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, picture, type Tab } from './browser'
import { Cluster } from './cluster'

const PATIENCE = { timeout: 60_000 }

let cluster: Cluster
let browser: Browser
let tab: Tab

const button = (name: string) => tab.page.getByRole('button', { name, exact: true }).last()
const see = (text: string | RegExp) => tab.page.getByText(text).first().waitFor()
const editor = () => tab.page.locator('.cm-content')
const content = async (name: string) => (await cluster.call('GET', `v1/configs/${name}`)).content

/** Opens a new config with the text `a=1`, and changes it to `a=10`. */
async function edit(name: string) {
  await cluster.call('PUT', `v1/configs/${name}`, 'a=1')
  await openPlace(tab, [`/config/DEFAULT_GROUP/${name}`])
  await type('0')
  await tab.page.locator('aside li').first().waitFor()
}

async function type(...keys: string[]) {
  for (const key of ['End', ...keys]) await editor().press(key)
}

/** Holds back the writes of a config, until `release` is called. `count` is their number. */
async function holdWrites(name: string) {
  let release!: () => void
  const released = new Promise<void>((resolve) => (release = resolve))
  const writes = { count: 0, release }
  await tab.page.route(`**/v1/configs/${name}?*`, async (route) => {
    if (route.request().method() === 'PUT') {
      writes.count++
      await released
    }
    await route.continue()
  })
  return writes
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

test.each([
  ['typed', '7', 'a=107'],
  ['undone', 'Backspace', 'a=1'],
])('text that is %s during a publish stays a draft', async (name, key, text) => {
  await edit(name)
  const writes = await holdWrites(name)
  await button('Publish').click()
  await type(key)
  writes.release()
  await see('Published, without what you have typed since')
  await picture(tab, `editing-${name}`)
  expect([await content(name), await editor().innerText()]).toEqual(['a=10', text])
  await button('Publish').click()
  await button('Edit details').waitFor()
  expect(await content(name)).toBe(text)
})

test('double click publishes once', async () => {
  await edit('twice')
  const writes = await holdWrites('twice')
  await button('Publish').dblclick()
  writes.release()
  await button('Edit details').waitFor()
  expect([writes.count, await content('twice')]).toEqual([1, 'a=10'])
})

test.each([
  ['reply', 'a=10'],
  ['request', 'a=1'],
])('publish whose %s is lost shows what happened', async (lost, stored) => {
  await edit(lost)
  await tab.page.locator('.says p').waitFor({ state: 'detached' })
  await tab.page.route(`**/v1/configs/${lost}?*`, async (route) => {
    if (route.request().method() !== 'PUT') return route.continue()
    if (lost === 'reply') await route.fetch()
    await route.abort()
  })
  await button('Publish').click()
  if (lost === 'reply') await tab.page.getByRole('status').getByText('Published', { exact: true }).waitFor()
  else await see('It is unknown whether the change was made')
  expect([await content(lost), await editor().innerText()]).toEqual([stored, 'a=10'])
  expect(await button('Discard').count()).toBe(lost === 'reply' ? 0 : 1)
  expect(await tab.page.getByText('while you edited').count()).toBe(0)
})

test('each of 70 versions is reached, and compared with the one before', async () => {
  for (let version = 1; version <= 70; version++) await cluster.call('PUT', 'v1/configs/long', `version=${version}`)
  await openPlace(tab, ['/config/DEFAULT_GROUP/long', 'History'])
  const versions = tab.page.locator('.history li button[aria-pressed]')
  const lines = () => tab.page.locator('.diff code').allInnerTexts()
  await versions.nth(49).click()
  await expect.poll(lines, PATIENCE).toEqual(['version=20', 'version=21'])
  await button('Show older versions').scrollIntoViewIfNeeded()
  await picture(tab, 'editing-history')
  await button('Show older versions').click()
  await versions.nth(69).click()
  await expect.poll(lines, PATIENCE).toEqual(['version=1'])
  expect([await versions.count(), await button('Show older versions').count()]).toEqual([70, 0])
  expect(await tab.page.getByText('no longer stored').count()).toBe(0)
})

test('export with a filter says that it holds only the matches', async () => {
  const save = async (name: string) => {
    const [file] = await Promise.all([tab.page.waitForEvent('download'), button(name).click()])
    return file.suggestedFilename()
  }
  await openPlace(tab, ['/configs?contains=twice'])
  expect(await save('Export 1 match')).toBe('public-configs-filtered.zip')
  await picture(tab, 'editing-export')
  await openPlace(tab, ['/configs'])
  expect(await save('Export')).toBe('public-configs.zip')
})

test('space at the end of a name is dropped by forms, and reported in an address', async () => {
  await openPlace(tab, ['/config/DEFAULT_GROUP/twice%20'])
  await tab.page.getByRole('alert').getByText('twice').first().waitFor()
  await picture(tab, 'editing-space')
  await openPlace(tab, ['/configs'])
  const filter = tab.page.getByRole('searchbox')
  await filter.pressSequentially(' twice ')
  await button('Export 1 match').waitFor()
  expect(await filter.inputValue()).toBe(' twice ')
  await button('New config').click()
  await tab.page.getByRole('dialog').getByLabel('Data ID').fill('spaced.yaml ')
  await button('Write the text').click()
  await editor().waitFor()
  expect(new URL(tab.page.url()).hash).toBe('#/config/DEFAULT_GROUP/spaced.yaml?type=yaml')
})

test('gray version for an impossible address is refused', async () => {
  await edit('gray')
  await button('For some clients').click()
  await tab.page.getByLabel('IP addresses').last().fill('127.0.0.7, 127.0.0.999')
  await button('Publish').click()
  await see('127.0.0.999 is not an IP address')
  await picture(tab, 'editing-gray')
  expect((await cluster.call('GET', 'v1/configs/gray/gray')).items).toEqual([])
})

test('gray versions are listed and end with their config, which Revert restores', async () => {
  await cluster.call('PUT', 'v1/configs/ended', 'a=1')
  await cluster.call('PUT', 'v1/configs/ended/gray/tag_blue', { content: 'a=2' })
  await openPlace(tab, ['/config/DEFAULT_GROUP/ended', 'Delete'])
  await tab.page.getByRole('dialog').getByText('For clients with the tag blue').waitFor()
  await picture(tab, 'editing-delete')
  await button('Delete').click()
  await tab.page.waitForURL(/#\/configs$/)
  expect((await cluster.call('GET', 'v1/configs/ended/gray')).items).toEqual([])
  const [{ revision }] = (await cluster.call('GET', 'v1/configs/ended/history')).changes
  await openPlace(tab, [`/change/${revision}`, 'Revert'])
  await button('Revert').click()
  await tab.page.waitForURL(/#\/changes$/)
  expect(await content('ended')).toBe('a=1')
})

test('gray version that has outlived its config is announced, shown and ended', async () => {
  await cluster.call('PUT', 'v1/configs/gone', 'a=1')
  await cluster.call('PUT', 'v1/configs/gone/gray/tag_blue', { content: 'a=2' })
  await cluster.call('DELETE', 'v1/configs/gone')
  await openPlace(tab, ['/configs'])
  await see('Gray versions of deleted configs are still served')
  await picture(tab, 'editing-outlived')
  await tab.page.getByRole('link', { name: 'gone (tag_blue)' }).click()
  await see('a=2')
  await picture(tab, 'editing-remaining')
  await button('End').click()
  await see('No gray version')
  expect((await cluster.call('GET', 'v1/configs/gone/gray')).items).toEqual([])
})

test.each(['a: 1', 'a: 2'])('version is restored over %s with its details', async (newer) => {
  const data_id = `restored-${newer.at(-1)}`
  const first = { data_id, content: 'a: 1', type: 'yaml', description: 'Limits', tags: '', app: 'shop' }
  await cluster.call('POST', 'v1/configs', [first])
  await cluster.call('PUT', `v1/configs/${data_id}?type=text&description=Wrong&tags=x&app=bank`, newer)
  await openPlace(tab, [`/config/DEFAULT_GROUP/${data_id}`, 'History', 'created', 'Restore revision'])
  await see('Wrong → Limits')
  await picture(tab, 'editing-restore')
  await button('Publish').click()
  await button('Edit details').waitFor()
  expect(await cluster.call('GET', `v1/configs/${data_id}`)).toMatchObject(first)
})

test('deleted config is restored with its own keys and its details', async () => {
  const config = {
    data_id: 'database',
    content: 'url: prod-db',
    type: 'yaml',
    own_keys: ['url'],
    description: 'Orders',
    tags: 'x',
    app: 'shop',
  }
  await cluster.call('POST', 'v1/configs', [config])
  await cluster.call('DELETE', 'v1/configs/database')
  await openPlace(tab, ['/config/DEFAULT_GROUP/database', 'History', 'Restore revision'])
  await tab.page.locator('aside li').first().waitFor()
  await button('Publish').click()
  await button('Edit details').waitFor()
  expect(await cluster.call('GET', 'v1/configs/database')).toMatchObject(config)
})

test('config that is deleted during an edit is created again with its details', async () => {
  const details = {
    data_id: 'busy',
    own_keys: ['a'],
    type: 'properties',
    description: 'Limits',
    tags: 'x',
    app: 'shop',
  }
  await cluster.call('POST', 'v1/configs', [{ ...details, content: 'a=1' }])
  await edit('busy')
  await cluster.call('DELETE', 'v1/configs/busy')
  await tab.page.locator('.notice').getByRole('button').click()
  await button('Publish').click()
  await button('Edit details').waitFor()
  expect(await cluster.call('GET', 'v1/configs/busy')).toMatchObject({ ...details, content: 'a=10' })
})
