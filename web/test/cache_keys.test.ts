// Keys as applications store them, and a second cache. With `PICTURES=DIR`, it stores pictures in this folder.

import { readFileSync } from 'node:fs'
import { afterAll, afterEach, expect, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, logIn, openPlace, openTab, picture, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'
import { LOOKS, setLook, WIDTHS } from './looks'

const PATIENCE = { timeout: 60_000 }
const HEIGHT = 1100
/** As Spring's default `RedisTemplate` writes the key `cart`. */
const JAVA_KEY = String.raw`"\xac\xed\x00\x05t\x00\x04cart"`

// A cache without replicas allows no second one.
const options = { withTeam: false, cacheOptions: ['--cache-replicas=1'] }
const [cluster, browser] = await Promise.all([Cluster.start('single', options), launch()])
const tab = await openTab(browser, cluster.url, WIDTHS[0], HEIGHT)
const { page } = tab
await logIn(tab)
await withAxe(page)

afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser.close()
  cluster.stop()
})

const button = (name: string) => page.getByRole('button', { name, exact: true })
const field = () => page.getByRole('dialog').getByLabel('Value')
const value = () => expect.poll(() => page.locator('pre').textContent(), PATIENCE)
const fact = (name: string) => page.locator('.facts div', { has: page.getByText(name, { exact: true }) }).locator('dd')
const names = (table = 'Keys', of: Tab = tab) => {
  const cells = of.page.getByRole('table', { name: table, exact: true }).locator('.name')
  return expect.poll(async () => (await cells.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ')), PATIENCE)
}
const stored = (key: string, query = '') => cluster.call('GET', `v1/cache/keys/${encodeURIComponent(key)}?${query}`)

async function confirm(name: string) {
  await page.getByRole('dialog').getByRole('button', { name }).click()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
}

/** Checks the page on a phone in Chinese, and then as it was. */
async function inspect(name: string) {
  for (const at of [1, 0]) {
    await page.setViewportSize({ width: WIDTHS[at], height: HEIGHT })
    await setLook(tab, LOOKS[at])
    await picture(tab, `keys-${name}-${WIDTHS[at]}`)
    expect(await violations(page)).toEqual([])
  }
}

async function openAs(user: string) {
  const other = await openTab(browser, cluster.url)
  await logIn(other, user)
  await other.page.getByRole('navigation').first().getByRole('link', { name: 'Cache' }).click()
  return other
}

test('list has pages, and a refresh stays on its page', async () => {
  const keys = Array.from({ length: 250 }, (_, number) => `user:${1000 + number}`)
  await expect.poll(() => cluster.redis(`set ${keys[0]} 1`), PATIENCE).toBe('+OK')
  await cluster.redisAll(keys.map((key) => `set ${key} 1`))
  await openPlace(tab, ['/cache'])
  await names().toEqual(keys.slice(0, 100))
  for (const first of [100, 200]) {
    await button('Next keys').click()
    await names().toEqual(keys.slice(first, first + 100))
  }
  await cluster.redis('set user:2000 1')
  await button('Refresh').click()
  await page.getByText('201–251 of 251').waitFor()
  await page.getByLabel('Part of a key').fill('user:1')
  await page.getByText('1–100 of 250').waitFor()
})

test('one cache offers no choice', async () => {
  expect([await page.getByRole('tablist', { name: 'Caches' }).count(), page.url().includes('cache=')]).toEqual([
    0,
    false,
  ])
})

test('search takes brackets literally', async () => {
  await cluster.redisAll(['set a[1] 1', 'set a1 1', 'set a[1]:b 1'])
  await page.getByLabel('Part of a key').fill('a[1]')
  await names().toEqual(['a[1]', 'a[1]:b'])
  await page.getByLabel('Part of a key').fill('a[1]:*')
  await names().toEqual(['a[1]:b'])
})

test('key of another database is found, and only it is deleted', async () => {
  await cluster.redisAll(['set twin zero', 'select 5', 'set twin five', 'set only-five 1'])
  await openPlace(tab, ['/cache?pattern=only-five', 'Database 5'])
  await names().toEqual(['only-five'])
  expect(page.url()).toContain('db=5')
  await openPlace(tab, ['/cache?db=5', 'twin'])
  await value().toBe('five')
  await button('Delete').click()
  await page.getByRole('dialog').getByText('Database 5').waitFor()
  await confirm('Delete')
  await names().toEqual(['only-five'])
  expect((await stored('twin')).value).toBe('zero')
})

test('binary key opens, and an edit keeps its bytes and its expiry', async () => {
  await cluster.redisAll([String.raw`set ${JAVA_KEY} "\xac\xed\x00\x05old" ex 172800`])
  const { expires_at } = await stored(JAVA_KEY)
  await openPlace(tab, ['/cache?pattern=cart', JAVA_KEY])
  await value().toBe(String.raw`\xac\xed\x00\x05old`)
  expect(await fact('Expires in').innerText()).toMatch(/^1\sd 23\sh 5\d\smin.* · \d{4}-\d\d-\d\d \d\d:\d\d:\d\d GMT/)
  await inspect('binary')
  await button('Edit value').click()
  await field().fill(String.raw`\xac\xe`)
  await button('Save').click()
  await page.getByText('invalid escape').waitFor()
  await inspect('edit')
  await field().fill(String.raw`\xac\xed\x00\x05new`)
  await confirm('Save')
  await value().toBe(String.raw`\xac\xed\x00\x05new`)
  const now = await stored(JAVA_KEY)
  expect(now.value).toBe(String.raw`"\xac\xed\x00\x05new"`)
  expect(Math.abs(Date.parse(now.expires_at) - Date.parse(expires_at))).toBeLessThan(1000)
})

test('keys that a path would lose open', async () => {
  await cluster.redisAll(['select 6', 'set "" empty', 'set . dot', 'set .. dots', 'set a/../b?#% path'])
  for (const [key, expected] of [
    ['empty key', 'empty'],
    ['.', 'dot'],
    ['..', 'dots'],
    ['a/../b?#%', 'path'],
  ]) {
    await openPlace(tab, ['/cache?db=6'])
    await button(key).click()
    await value().toBe(expected)
  }
})

test('edit keeps carriage returns, and text that looks escaped', async () => {
  await cluster.redisAll([String.raw`set lines "a\r\nb"`, 'set plain a'])
  await openPlace(tab, ['/cache?pattern=lines', 'lines', 'Edit value'])
  await field().fill(`${await field().inputValue()}c`)
  await confirm('Save')
  expect((await stored('lines')).value).toBe('a\r\nbc')
  await openPlace(tab, ['/cache?pattern=plain', 'plain', 'Edit value'])
  await field().fill(String.raw`"\x41"`)
  await confirm('Save')
  expect(await cluster.redis('strlen plain')).toBe(':6')
})

test('long string says that it is cut, and is shown, saved and edited whole', async () => {
  const text = `${'äöü order '.repeat(20_000)}end`
  await cluster.call('PUT', 'v1/cache/keys/report:long', { value: text })
  await openPlace(tab, ['/cache?pattern=report', 'report:long'])
  await page.getByText(/Only the first 128.0\sKiB of 253.9\sKiB/).waitFor()
  await inspect('long')
  const [download] = await Promise.all([page.waitForEvent('download'), button('Download').click()])
  expect(readFileSync(await download.path(), 'utf8') === text).toBe(true)
  await button('Show more').click()
  await button('Show more').waitFor({ state: 'detached' })
  expect((await page.locator('pre').textContent()) === text).toBe(true)
  await openPlace(tab, ['/cache?pattern=report', 'report:long', 'Edit value'])
  expect((await field().inputValue()) === text).toBe(true)
})

test('long element opens whole', async () => {
  const text = `${'x'.repeat(1000)}end`
  await cluster.redisAll([`hset report:hash short 1 long ${text}`])
  await openPlace(tab, ['/cache?pattern=report', 'report:hash', 'Show all'])
  await value().toBe(text)
  await inspect('element')
})

test('memory use leads from the largest prefix to its keys', async () => {
  await openPlace(tab, ['/cache', 'Memory use'])
  await names('Largest prefixes').toEqual(expect.arrayContaining(['report:', 'user:', 'Other keys Database 5']))
  await page.getByText(/^\d+ keys use/).waitFor()
  await inspect('memory')
  await page.getByRole('table', { name: 'Largest prefixes' }).getByRole('link').first().click()
  await names('Largest keys').toEqual(['report:long', 'report:hash'])
  await button('report:hash').click()
  await page.getByRole('table', { name: 'Contents' }).waitFor()
})

test('memory of a large cache is called a sample until all keys are scanned', async () => {
  await page.route(/v1\/cache\/memory/, (route) => {
    const cursor = Number(new URL(route.request().url()).searchParams.get('cursor'))
    const next = cursor < 14 ? String(cursor + 1) : undefined
    return route.fulfill({ json: { keys: 10, bytes: 10, largest: [], prefixes: [], complete: false, next } })
  })
  await openPlace(tab, ['/cache?tab=memory'])
  await page.getByText('only a sample: 100 keys').waitFor()
  await button('Scan all keys').click()
  await page.getByText('150 keys use').waitFor()
  await page.unroute(/v1\/cache\/memory/)
})

test('user with some keys sees only those', async () => {
  await cluster.redisAll(['set pay:1 paid'])
  await cluster.call('PUT', 'v1/users/pay', { password: PASSWORD })
  await cluster.call('PUT', 'v1/roles/pay/users/pay')
  await cluster.call('PUT', 'v1/roles/pay/permissions?resource=cache/pay:*&action=r')
  const other = await openAs('pay')
  await names('Keys', other).toEqual(['pay:1'])
  await other.page.getByRole('button', { name: 'pay:1' }).click()
  await other.page.getByText('paid').waitFor()
  expect(await other.page.getByRole('button', { name: 'Delete' }).or(other.page.getByRole('alert')).count()).toBe(0)
  await other.page.close()
})

test('choice of a cache is kept in the address, and applies to reads and writes', async () => {
  await cluster.addCache('queue', ['--cache-max-memory=4MiB'])
  const put = () => cluster.call('PUT', 'v1/cache/keys/twin?cache=queue', { value: 'job'.repeat(2 ** 20 / 4) })
  await expect.poll(() => put().then(() => true), PATIENCE).toBe(true)
  await openPlace(tab, ['/cache', 'queue'])
  await names().toEqual(['twin'])
  await page.reload()
  await withAxe(page)
  await names().toEqual(['twin'])
  // The replica has the same keys, and the same limit.
  expect(await fact('Memory').innerText()).toMatch(/^\d\d\s% \(.* of 4.0\sMiB\)$/)
  expect(await page.locator('.command code').innerText()).toBe('trine cache info --cache queue')
  await inspect('caches')
  await page.getByRole('tab', { name: 'Memory use' }).click()
  await names('Largest keys').toEqual(['twin'])
  await button('twin').click()
  await button('Edit value').click()
  await page.getByRole('dialog').getByText('Cache queue').waitFor()
  await field().fill('done')
  await confirm('Save')
  expect([(await stored('twin', 'cache=queue')).value, (await stored('twin')).value]).toEqual(['done', 'zero'])
})

test('unknown cache leads to the others', async () => {
  await openPlace(tab, ['/cache?cache=gone'])
  await page.getByText('There is no cache named gone').waitFor()
  await page.getByRole('link', { name: 'queue' }).click()
  await names().toEqual(['twin'])
})

test('overview counts the caches, and a warning leads to its cache', async () => {
  const full = { kind: 'cache-full', text: '', command: '', values: { cache: 'queue', stores: 'queue-1/1' } }
  await page.route(/v1\/warnings/, (route) => route.fulfill({ json: { items: [full], silent: [] } }))
  await openPlace(tab, ['/'])
  await expect.poll(() => page.locator('.planes').innerText(), PATIENCE).toMatch(/2\s+caches|caches\s+2/)
  await inspect('overview')
  await page.getByRole('link', { name: 'queue · The cache is full' }).click()
  await names().toEqual(['twin'])
  await page.unroute(/v1\/warnings/)
})

test('permission for one cache leads to its keys, and to no others', async () => {
  await cluster.call('PUT', 'v1/users/worker', { password: PASSWORD })
  await cluster.call('PUT', 'v1/roles/jobs/users/worker')
  await openPlace(tab, ['/access?role=jobs', 'Add a permission'])
  await page.getByLabel('Resources').selectOption({ label: 'Cache keys' })
  await page.getByPlaceholder('all caches').fill('queue')
  await page.getByRole('dialog').getByLabel('Action').selectOption('rw')
  await inspect('permission')
  await confirm('Save')
  await page.getByText('cache@queue/*').waitFor()
  const other = await openAs('worker')
  await names('Keys', other).toEqual(['twin'])
  await other.page.getByRole('button', { name: 'twin' }).click()
  await other.page.getByRole('button', { name: 'Edit value' }).waitFor()
  expect(await other.page.locator('pre').innerText()).toBe('done')
  await other.page.getByRole('tab', { name: 'default' }).click()
  await other.page.getByText('no permission to read keys').waitFor()
  await other.page.close()
})

test('node that never votes is shown as such', async () => {
  await openPlace(tab, ['/cluster'])
  const rows = page.getByRole('row').filter({ hasText: 'never votes' }).locator('.node')
  await expect.poll(() => rows.allInnerTexts(), PATIENCE).toEqual(['queue-1', 'queue-2'])
  await inspect('members')
})
