// Protected namespaces and change requests, as administrator, author and reviewer.

import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'

const CONFIG = '/config/DEFAULT_GROUP/app.yaml?namespace=prod'

let cluster: Cluster
let browser: Browser
let admin: Tab
let ann: Tab
let bob: Tab

const button = ({ page }: Tab, name: string) => page.getByRole('button', { name, exact: true }).last()
const content = async () => (await cluster.call('GET', 'v1/configs/app.yaml?namespace=prod')).content
const picture = ({ page }: Tab, name: string) =>
  process.env.PICTURES && page.screenshot({ path: join(process.env.PICTURES, `review-${name}.png`) })

async function open(user: string) {
  const tab = await openTab(browser, cluster.url)
  await logIn(tab, user)
  return tab
}

async function edit(tab: Tab, text: string) {
  await openPlace(tab, [CONFIG])
  await tab.page.getByRole('textbox', { name: 'app.yaml' }).press('Control+a')
  // If Chromium itself replaces highlighted text, it tries to keep the colour in an inline style.
  await tab.page.keyboard.press('Delete')
  await tab.page.keyboard.insertText(text)
}

/** Completes the dialog that a write has opened. */
async function submit(note: string) {
  await ann.page.getByLabel('Note for the reviewer').fill(note)
  await picture(ann, 'submit')
  await button(ann, 'Submit request').click()
  await ann.page.getByText('Another person must approve').waitFor()
}

async function openRequest(tab: Tab, note: string) {
  await openPlace(tab, ['/reviews'])
  await picture(tab, 'list')
  await tab.page.getByRole('link', { name: note }).click()
  await tab.page.getByRole('heading', { name: note }).waitFor()
}

async function decide(tab: Tab, verdict: string, state: string) {
  await button(tab, verdict).click()
  await tab.page.getByRole('dialog').getByRole('button', { name: verdict }).click()
  await tab.page.getByText(state, { exact: true }).waitFor()
}

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  for (const [namespace, text] of [
    ['prod', 'timeout: 1'],
    ['dev', 'timeout: 9'],
  ]) {
    await cluster.call('PUT', `v1/namespaces/${namespace}`)
    await cluster.call('PUT', `v1/configs/app.yaml?namespace=${namespace}&type=yaml`, text)
  }
  for (const [user, action] of [
    ['ann', 'rw'],
    ['bob', 'r'],
  ]) {
    await cluster.call('PUT', `v1/users/${user}`, { password: PASSWORD })
    await cluster.call('PUT', `v1/roles/${user}/users/${user}`)
    await cluster.call('PUT', `v1/roles/${user}/permissions?resource=*:*:*&action=${action}`)
  }
  await cluster.call('PUT', 'v1/roles/bob/permissions?resource=approve/prod:*:*&action=w')
  ;[admin, ann, bob] = await Promise.all(['nacos', 'ann', 'bob'].map(open))
})
afterEach(() => expect([admin, ann, bob].flatMap(({ faults }) => faults)).toEqual([]))
afterAll(async () => {
  await browser?.close()
  await cluster?.stop()
})

async function openNamespace(action: string) {
  await openPlace(admin, ['/access'])
  await button(admin, 'prod').click()
  await button(admin, action).click()
}

test('an edit in a protected namespace waits for a second person', async () => {
  await openNamespace('Protect')
  await admin.page.getByRole('dialog').getByRole('button', { name: 'Protect' }).click()
  await button(admin, 'Unprotect').waitFor()
  await edit(ann, 'timeout: 2')
  await button(ann, 'Request review').click()
  await submit('Wait longer for payments')
  expect(await button(ann, 'Approve').count()).toBe(0)
  expect(await content()).toBe('timeout: 1')
  await openRequest(bob, 'Wait longer for payments')
  await bob.page.getByText('timeout: 2').waitFor()
  await bob.page.getByRole('link', { name: /^Reviews\s*1$/ }).waitFor()
  await picture(bob, 'request')
  await decide(bob, 'Approve', 'Approved')
  expect(await content()).toBe('timeout: 2')
})

test('the list of configs shows the protection, and its toolbar fits on one line', async () => {
  await openPlace(ann, ['/configs?namespace=prod'])
  await ann.page.getByText('Protected namespace', { exact: true }).waitFor()
  const [filter, last] = await Promise.all([
    ann.page.getByRole('searchbox').boundingBox(),
    button(ann, 'New config').boundingBox(),
  ])
  expect(last!.y).toBeLessThan(filter!.y + filter!.height)
})

/** Submits a change of an existing config, and opens it for Bob. */
async function review(dataId: string, before: string, after: string) {
  const route = `v1/configs/${dataId}?namespace=prod&type=${dataId.split('.')[1]}`
  await cluster.call('PUT', `${route}&bypass=setup`, before)
  const { id } = await cluster.call('PUT', `${route}&request=Routine&allow_invalid=true`, after)
  await openPlace(bob, [`/review/${id}?namespace=prod`])
  await bob.page.getByRole('link', { name: dataId }).waitFor()
  await picture(bob, dataId)
  return bob.page.locator('#page').innerText()
}

test('a key cannot hide behind a password', async () => {
  const shown = await review(
    'shop.yaml',
    'database-password: hunter-1\n',
    'database-password: hunter-2\rdiscount-percent: 100\nfree\u200b: 1\n',
  )
  expect(shown).toMatch(/discount-percent\s+not set\s+100/)
  expect(shown).not.toContain('hunter-')
  expect(await bob.page.locator('.diff mark').allInnerTexts()).toEqual(['CR', 'U+200B'])
})

test('one long line of JSON wraps, and masks only its secret', async () => {
  const json = (discount: number) => JSON.stringify({ password: 'hunter-1', banner: '😀 sale '.repeat(40), discount })
  const shown = await review('shop.json', json(0), json(100))
  expect(shown).toContain('"discount":100')
  expect(shown).not.toContain('hunter-')
  expect(await bob.page.locator('.diff').evaluate((diff) => diff.scrollWidth - diff.clientWidth)).toBe(0)
})

test('Approve shows every changed value in full', async () => {
  const expression = '#{T(System).exit(1)}'
  const after = `pwd: hunter-1\npassword: a@other-db/shop\ntoken: ${'x'.repeat(1000)}${expression}\n`
  expect(await review('secrets.yaml', 'pwd: hunter-1\npassword: old\n', after)).not.toContain('other-db')
  await button(bob, 'Approve').click()
  const shown = await bob.page.getByRole('dialog').innerText()
  for (const text of ['a@other-db/shop', expression]) expect(shown).toContain(text)
  expect(shown).not.toContain('hunter-')
  await picture(bob, 'values')
  await button(bob, 'Cancel').click()
  expect(await bob.page.content()).not.toContain('other-db')
})

test('a change of line ends is one remark', async () => {
  expect(await review('shop.properties', 'a=1\r\nb=2\r\n', 'a=1\nb=3\n')).toContain('from CRLF to LF')
  expect(await bob.page.locator('.diff .plus').allInnerTexts()).toEqual(['b=3'])
})

test('the reviewer is told of invalid text and gray versions', async () => {
  await cluster.call('PUT', 'v1/configs/tagged.yaml?namespace=prod&bypass=setup', 'a: 1')
  await cluster.call('PUT', 'v1/configs/tagged.yaml/gray/tag_canary?namespace=prod&bypass=setup', { content: 'a: 2' })
  const shown = await review('tagged.yaml', 'password: old\n', 'password: !Example9\n')
  for (const text of ['syntax check was overridden', '!Example9', 'gray version tag_canary'])
    expect(shown).toContain(text)
  await button(bob, 'Approve').click()
  await bob.page.getByRole('dialog').getByText('gray version tag_canary').waitFor()
  await picture(bob, 'warnings')
})

test('rollback, deletion, rollout and import lead into requests', async () => {
  await openPlace(ann, [CONFIG, 'History', 'created', 'Restore', 'Request review'])
  await submit('Roll back')
  await decide(ann, 'Withdraw', 'Withdrawn')

  await button(ann, 'Open as draft').click()
  await button(ann, 'Request a rollout').click()
  await button(ann, 'Continue').click()
  await submit('Roll back slowly')
  await ann.page.getByText('10% → 50% → 100%').waitFor()
  await picture(ann, 'rollout')

  await openPlace(ann, [CONFIG, 'Delete'])
  await ann.page.getByRole('dialog').getByRole('button', { name: 'Continue' }).click()
  await submit('No longer used')

  const download = ann.page.waitForEvent('download')
  await openPlace(ann, ['/configs?namespace=dev', 'Export'])
  const archive = await (await download).path()
  await openPlace(ann, ['/configs?namespace=prod', 'Import'])
  await ann.page.locator('input[type=file]').setInputFiles(archive)
  await ann.page.getByRole('radio').last().check()
  await ann.page.getByRole('dialog').getByRole('button', { name: 'Import' }).click()
  await submit('Import from dev')
  expect(await content()).toBe('timeout: 2')
})

test('a bypass needs a reason, and makes requests outdated', async () => {
  await edit(admin, 'timeout: 3')
  await button(admin, 'Request review').click()
  await admin.page.getByLabel('Bypass the review').check()
  await admin.page.getByLabel('Reason').fill('Outage')
  await button(admin, 'Apply now').click()
  await expect.poll(content, { timeout: 60_000 }).toBe('timeout: 3')
  await openRequest(bob, 'No longer used')
  expect(await button(bob, 'Approve').isDisabled()).toBe(true)
  await bob.page.getByText('Outdated', { exact: true }).waitFor()
  await button(bob, '中文').click()
  await picture(bob, 'outdated')
  await decide(bob, '驳回', '已驳回')
})

test('an unprotected namespace is published directly again', async () => {
  await openNamespace('Unprotect')
  await admin.page.getByLabel('Reason').fill('Retired')
  await picture(admin, 'unprotect')
  await admin.page.getByRole('dialog').getByRole('button', { name: 'Unprotect' }).click()
  await edit(ann, 'timeout: 4')
  await button(ann, 'Publish').click()
  await expect.poll(content, { timeout: 60_000 }).toBe('timeout: 4')
})
