// Each kind of write in `writes.ts`: overtaken by a colleague, and with its reply lost. With `PICTURES=DIR`, it stores pictures.

import type { Route } from 'playwright-core'
import { afterAll, afterEach, expect, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab, picture } from './browser'
import { Cluster, PASSWORD } from './cluster'
import { LOOKS, setLook, WIDTHS } from './looks'
import { LASTING } from './team'
import { type Call, type Write, WRITES } from './writes'

const PATIENCE = { timeout: 60_000 }
const COMPUTATION = /\/v1\/(config-diff|configs\/plan)/

const [cluster, browser] = await Promise.all([Cluster.start('single', { withTeam: false }), launch()])
await cluster.call('PUT', 'v1/users/bob', { password: PASSWORD })
await cluster.call('PUT', 'v1/roles/ROLE_ADMIN/users/bob')
const bob: string = (await cluster.call('POST', 'v1/login', { username: 'bob', password: PASSWORD })).token
const tab = await openTab(browser, cluster.url)
const { page } = tab
await logIn(tab)
await withAxe(page)

/** Decide about the page's writes, and about the reads with which it looks for their result. */
let passWrite: ((route: Route) => Promise<void>) | undefined
let areChecksLost = false
await page.route(/\/v1\/(?!events)/, (route) => {
  const request = route.request()
  if (request.method() === 'GET')
    return areChecksLost && request.url().includes('consistency=linearizable') ? route.abort() : route.continue()
  return passWrite && !COMPUTATION.test(request.url()) ? passWrite(route) : route.continue()
})

afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser.close()
  cluster.stop()
})

const button = (name: string) => page.getByRole('button', { name, exact: true }).last()
const dialog = () => page.getByRole('dialog').last()
const field = (label: string) => dialog().getByLabel(label).last()
const alert = (text: string) => page.getByRole('alert').filter({ hasText: text }).waitFor()

let names = 0
const named = (write: Write): Write => JSON.parse(JSON.stringify(write).replaceAll('*', `x${100 + names++}`))

async function call(calls: Call[] = [], token?: string) {
  for (const [line, body] of calls) await cluster.call(line.split(' ')[0], `v1/${line.split(' ')[1]}`, body, token)
}

/** The object at a route, or the status of the error. */
const read = (route: string) =>
  cluster.call('GET', `v1/${route}`).catch((error: Error) => Number(/: (\d{3}) /.exec(error.message)![1]))

async function expectResult([route, expected]: Write['result']) {
  await expect.poll(async () => ({ found: await read(route) }), PATIENCE).toMatchObject({ found: expected })
}

async function fillForm({ before, place, draft, fields = {}, button: name }: Write) {
  await call(before)
  await openPlace(tab, place)
  if (draft) {
    for (const key of ['Control+a', 'Delete']) await page.locator('.cm-content').press(key)
    await page.keyboard.insertText(draft[0])
    await button(draft[1]).click()
  }
  for (const [label, text] of Object.entries(fields)) await field(label).fill(text)
  await button(name).waitFor()
}

/** Checks the page on a phone in Chinese, and then as it was. */
async function inspect(name: string) {
  for (const at of [1, 0]) {
    await page.setViewportSize({ width: WIDTHS[at], height: 800 })
    await setLook(tab, LOOKS[at])
    await picture(tab, `${name}-${WIDTHS[at]}`)
    expect(await violations(page)).toEqual([])
  }
}

/** Handles only the next write. */
function interceptWrite(handle: (route: Route) => Promise<void>) {
  passWrite = (route) => {
    passWrite = undefined
    return handle(route)
  }
}

const loseReply = () => interceptWrite((route) => route.fetch().then(() => route.abort()))
const kinds = Object.keys(WRITES)

/** A service's `changed_at` follows from two clocks, so it can differ by a millisecond between two reads. */
const stateOf = async (route: string) =>
  JSON.stringify(await read(route), (key, value) => (key === 'changed_at' ? undefined : value))

test.each(kinds.filter((kind) => WRITES[kind].colleague))('%s, overtaken by a colleague', async (kind) => {
  const write = named(WRITES[kind])
  const { calls, shown, kept, anyway, result = write.result[1] } = write.colleague!
  const [route] = write.result
  await fillForm(write)
  let ofColleague: unknown
  interceptWrite(async (request) => {
    await call(calls, bob)
    ofColleague = await stateOf(route)
    await request.continue()
  })
  await button(write.button).dblclick()
  if (shown) {
    for (const text of shown) await alert(text)
    await inspect(`conflict-${kind}`)
    if (kept) await expectResult([route, kept])
    else expect(await stateOf(route)).toEqual(ofColleague)
    for (const [label, text] of Object.entries(write.fields ?? {})) expect(await field(label).inputValue()).toBe(text)
    expect(
      await page
        .getByRole('alert')
        .getByRole('button', { name: /anyway|Replace/ })
        .count(),
    ).toBe(anyway ? 1 : 0)
    await button(anyway ?? 'Cancel').click()
  }
  await dialog().waitFor({ state: 'detached' })
  await expectResult([route, result])
})

test.each(kinds)('%s, whose reply is lost', async (kind) => {
  const write = named(WRITES[kind])
  await fillForm(write)
  loseReply()
  await button(write.button).click()
  await expectResult(write.result)
  if (write.repeated) {
    const unknown = page.getByText('It is unknown whether the change was made')
    await unknown.or(page.getByText(write.repeated)).waitFor()
    if (await unknown.count()) await button(write.button).click()
    await alert(write.repeated)
    await picture(tab, `lost-${kind}`)
    await page.keyboard.press('Escape')
  }
  await dialog().waitFor({ state: 'detached' })
  if (write.place[0].endsWith('tab=gray')) await page.getByText('No gray version').waitFor()
  expect(await page.locator('#page').getByRole('alert').count()).toBe(0)
  await expectResult(write.result)
})

test.each(['details', 'request', 'lock-release'])('%s, repeated after the network has failed', async (kind) => {
  const write = named(WRITES[kind])
  await fillForm(write)
  interceptWrite(async (route) => {
    areChecksLost = true
    await route.fetch()
    await route.abort()
  })
  await button(write.button).click()
  await alert('It is unknown whether the change was made')
  await picture(tab, `unknown-${kind}`)
  areChecksLost = false
  await button(write.button).click()
  await dialog().waitFor({ state: 'detached' })
  await expectResult(write.result)
})

test('repeated revert does not claim that nothing was reverted', async () => {
  await cluster.call('PUT', 'v1/configs/reverted', 'a=1')
  const { revision } = await cluster.call('PUT', 'v1/configs/reverted', 'a=2')
  await openPlace(tab, [`/change/${revision}`, 'Revert'])
  loseReply()
  await button('Revert').click()
  await alert('It is unknown')
  await button('Revert').click()
  await alert('Your earlier attempt may have made this change')
  await picture(tab, 'lost-revert')
  await expectResult(['configs/reverted', { content: 'a=1' }])
})

test('state that the page loads behind an open form is no condition', async () => {
  const write = named(WRITES.details)
  const other = await openTab(browser, cluster.url)
  await logIn(other, 'bob')
  await fillForm(write)
  await openPlace(other, write.place)
  await other.page.getByLabel('Description').fill('By Bob')
  await other.page.getByRole('button', { name: 'Save' }).click()
  await page.locator('aside').getByText('By Bob').waitFor()
  await button('Save').click()
  await alert('none → By Bob')
  await button('Save anyway').click()
  await expectResult([write.result[0], { description: 'By Bob', tags: 'mine' }])
  await other.page.close()
})

test('conflict in the dialog of a bypass keeps the reason, and the text of the colleague', async () => {
  const route = 'configs/guarded?namespace=guarded'
  await call([['PUT namespaces/guarded', {}], [`PUT ${route}`, 'a=1'], ['PUT namespaces/guarded/protection']])
  await openPlace(tab, ['/config/DEFAULT_GROUP/guarded?namespace=guarded', 'Edit details'])
  await field('Tags').fill('mine')
  await button('Save').click()
  await dialog().getByRole('checkbox').check()
  await field('Reason').fill('Outage')
  await call([[`PUT ${route}&bypass=Urgent`, 'a=2']], bob)
  await dialog().getByRole('button').first().click()
  await page.getByRole('button', { name: 'anyway' }).click()
  await expectResult([route, { content: 'a=2', tags: 'mine' }])
})

test('new config with a name that is taken is refused', async () => {
  await cluster.call('PUT', 'v1/configs/taken', 'a=1')
  await openPlace(tab, ['/configs?namespace=public', 'New config'])
  await field('Data ID').fill('taken')
  await button('Write the text').click()
  await alert('taken in public already exists')
})

test.each(['user-create', 'namespace-create', 'service-create'])(
  '%s keeps what has its name, at a node that ignores the condition',
  async (kind) => {
    const write = named(WRITES[kind])
    const { calls, shown } = write.colleague!
    await call(calls, bob)
    const before = await stateOf(write.result[0])
    await fillForm(write)
    passWrite = (route) => {
      const headers = route.request().headers()
      delete headers['if-none-match']
      return route.continue({ headers })
    }
    await button(write.button).click()
    await alert(shown![0])
    passWrite = undefined
    expect(await stateOf(write.result[0])).toEqual(before)
    await button('Cancel').click()
  },
)

test('creation is not sent if the name cannot be looked up', async () => {
  const write = named(WRITES['user-create'])
  await fillForm(write)
  areChecksLost = true
  await button(write.button).click()
  await page.getByRole('alert').waitFor()
  areChecksLost = false
  expect(await read(write.result[0])).toMatchObject({ count: 0 })
  await button(write.button).click()
  await expectResult(write.result)
})

test('namespace that only has contents can be created', async () => {
  await cluster.call('PUT', 'v1/configs/first?namespace=implied', 'a=1')
  await expectResult(['namespaces/implied', { implicit: true }])
  await fillForm({ ...WRITES['namespace-create'], fields: { ID: 'implied', Name: 'Mine' } })
  await button('Create').click()
  await expectResult(['namespaces/implied', { name: 'Mine' }])
})

test('slow double click does not undo its own write', async () => {
  await cluster.call('POST', 'v1/services/toggled/instances', { ip: '127.0.0.1', port: 80, metadata: LASTING })
  await openPlace(tab, ['/service/DEFAULT_GROUP/toggled', '127.0.0.1:80', 'Disable'])
  await button('Enable').hover()
  const methods: string[] = []
  page.on('request', (request) => methods.push(request.method()))
  await page.mouse.down({ clickCount: 2 })
  await page.mouse.up({ clickCount: 2 })
  // A request that follows shows that the click has sent none.
  await openPlace(tab, ['/locks'])
  expect(methods).not.toContain('PATCH')
  await expectResult(['services/toggled/instances/127.0.0.1:80', { enabled: false }])
})
