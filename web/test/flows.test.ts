import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openTab, type Tab } from './browser'
import { Cluster, PASSWORD } from './cluster'
import { address, cut, heal } from './network'

const YAML = 'order:\n  timeout-ms: 3000\n  retries: 2\n  hosts:\n    - a\n    - b\n  limit: 10\n'

const PATIENCE = { timeout: 60_000 }

let cluster: Cluster
let browser: Browser
let tab: Tab

/** Replaces the text in the editor, as a user would. */
async function write({ page }: Tab, text: string) {
  await page.getByRole('textbox', { name: 'orders.yaml' }).click()
  await page.keyboard.press('ControlOrMeta+a')
  await page.keyboard.insertText(text)
}

const go = (hash: string, { page } = tab) => page.evaluate((hash) => (location.hash = hash), hash)

beforeAll(async () => {
  ;[cluster, browser] = await Promise.all([Cluster.start(), launch()])
  // Ports of the nodes, so that their health checks succeed.
  for (const node of [0, 1, 2])
    await cluster.register({ group: 'TRADE', name: 'payment-gateway', address: `${address(node)}:8848` })
  await cluster.register({ name: 'user-center', address: '10.0.0.2:80' })
  await cluster.call('PUT', 'v1/configs/orders.yaml?type=yaml', YAML)
  tab = await openTab(browser, cluster.url)
})
afterAll(async () => {
  await browser?.close()
  cluster?.stop()
})

test('wrong password is refused, the right one opens the overview', async () => {
  const { page } = tab
  await page.getByLabel('Password').fill('wrong')
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByText('User or password is wrong').waitFor()
  await logIn(tab)
  await page.getByRole('heading', { name: 'All 3 nodes agree.' }).waitFor()
})

test('keyboard finds a service and opens it', async () => {
  const { page } = tab
  await go('/services')
  await page.getByRole('link', { name: 'user-center' }).waitFor()
  await page.keyboard.press('/')
  await page.keyboard.type('payment')
  await page.getByRole('link', { name: 'user-center' }).waitFor({ state: 'detached' })
  await page.getByRole('link', { name: 'payment-gateway' }).press('Enter')
  await page.getByText('All 3 instances take traffic.').waitFor()
})

test('instance is disabled and explained', async () => {
  const { page } = tab
  await page.getByRole('button', { name: '10.0.0.2:8848' }).click()
  await page.getByRole('button', { name: 'Disable' }).click()
  await page.getByRole('cell', { name: 'disabled' }).waitFor()
  await page.getByText('2 of 3 instances take traffic. 1 is disabled.').waitFor()
  await page.getByRole('button', { name: 'Weight and metadata' }).click()
  await page.getByLabel('Weight').fill('3')
  await page.getByLabel('Metadata').fill('version=1.2')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('cell', { name: '1.2', exact: true }).waitFor()
  await page.getByRole('link', { name: 'Explain' }).last().click()
  await page.getByText('It is disabled').waitFor()
})

test('drain ends when a real application has the list without the instance', async () => {
  const { page } = tab
  const listed = await cluster.runApplication(1, { group: 'TRADE', name: 'payment-gateway' })
  expect(listed()).toContain('10.0.0.3:8848')
  await go('/service/TRADE/payment-gateway')
  await page.getByRole('tab', { name: /Subscribers ?1/ }).waitFor()
  await page.getByRole('button', { name: '10.0.0.3:8848' }).click()
  await page.getByRole('button', { name: 'Drain' }).click()
  const settle = page.getByLabel('Seconds to wait for the caches of callers')
  expect(await settle.inputValue()).toBe('40')
  await settle.fill('2')
  await page.getByRole('dialog').getByRole('button', { name: 'Drain' }).click()
  await page.getByRole('heading', { name: 'All subscribers have confirmed' }).waitFor()
  await page.getByRole('heading', { name: '10.0.0.3:8848 can be stopped' }).waitFor()
  await page.getByText('The only subscriber has confirmed').waitFor()
  await expect.poll(listed, PATIENCE).not.toContain('10.0.0.3:8848')
  await page.getByRole('button', { name: 'Enable it again' }).click()
  await page.getByRole('button', { name: 'Drain' }).waitFor()
  await expect.poll(listed, PATIENCE).toContain('10.0.0.3:8848')
})

test('gray version is published for some clients, then for all', async () => {
  const { page } = tab
  await cluster.call('PUT', 'v1/configs/gray.properties', 'a=1')
  await go('/config/DEFAULT_GROUP/gray.properties')
  await page.getByRole('textbox', { name: 'gray.properties' }).press('End')
  await page.keyboard.type('0')
  await page.getByRole('button', { name: 'For some clients' }).click()
  await page.getByLabel('IP addresses').last().fill('10.0.0.7')
  await page.getByRole('dialog').getByRole('button', { name: 'Publish' }).click()
  await page.getByRole('heading', { name: 'For 10.0.0.7' }).waitFor()
  expect((await cluster.call('GET', 'v1/configs/gray.properties')).content).toBe('a=1')
  await page.getByRole('button', { name: 'Publish for all' }).click()
  await page.getByText('No gray version').waitFor()
  expect((await cluster.call('GET', 'v1/configs/gray.properties')).content).toBe('a=10')
})

test('rollout is shown and rolled back', async () => {
  const { page } = tab
  await cluster.call('PUT', 'v1/configs/steps.yaml', 'a: 1')
  await cluster.call('POST', 'v1/configs/steps.yaml/rollout', {
    content: 'a: 2',
    steps: [50, 100],
    interval_ms: 600_000,
  })
  await go('/config/DEFAULT_GROUP/steps.yaml')
  await page.getByRole('heading', { name: 'A rollout has reached 50% of the clients' }).waitFor()
  await page.getByText('The next step is 100%').waitFor()
  await page.getByRole('button', { name: 'Roll back' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Roll back' }).click()
  await page.getByText('nacos rolled back the last rollout').waitFor()
})

test('config is changed, published and restored', async () => {
  const { page } = tab
  await go('/config/DEFAULT_GROUP/orders.yaml')
  await write(tab, YAML.replace('3000', '4500'))
  await page.getByText('order.timeout-ms').waitFor()
  await page.getByRole('button', { name: 'Publish' }).click()
  await page.getByText('What publishing changes').waitFor({ state: 'detached' })
  expect((await cluster.call('GET', 'v1/configs/orders.yaml')).content).toContain('4500')

  await page.getByRole('tab', { name: 'History' }).click()
  await page.locator('.diff .minus').waitFor()
  await page.locator('.history li button').last().click()
  const restore = page.getByRole('button', { name: /^Restore revision/ })
  const label = await restore.innerText()
  // Somebody else publishes, so each version moves down by a row.
  await cluster.call('PUT', 'v1/configs/orders.yaml?type=yaml', YAML.replace('3000', '5500'))
  await expect.poll(() => page.locator('.history li').count(), PATIENCE).toBe(3)
  expect(await restore.innerText()).toBe(label)
  // The list can be ahead of the stream. A draft that begins before the stream has delivered is a conflict.
  await page.getByRole('tab', { name: 'With the current text' }).click()
  await page.locator('.diff').getByText('5500').waitFor()
  await restore.click()
  // The plan moves the button when it arrives.
  await page.getByText('order.timeout-ms').waitFor()
  await page.getByRole('button', { name: 'Publish' }).click()
  await page.getByText('What publishing changes').waitFor({ state: 'detached' })
  expect((await cluster.call('GET', 'v1/configs/orders.yaml')).content).toBe(YAML)
})

test('publish of a second browser is merged, not overwritten', async () => {
  const other = await openTab(browser, cluster.url)
  await logIn(other)
  await go('/config/DEFAULT_GROUP/orders.yaml', other)
  await write(tab, YAML.replace('3000', '1'))
  await write(other, YAML.replace('limit: 10', 'limit: 20'))
  await other.page.getByRole('button', { name: 'Publish' }).click()
  await tab.page.getByRole('button', { name: 'Merge both' }).click()
  await tab.page.getByRole('button', { name: 'Publish' }).click()
  await tab.page.getByText('What publishing changes').waitFor({ state: 'detached' })
  expect((await cluster.call('GET', 'v1/configs/orders.yaml')).content).toBe(
    YAML.replace('3000', '1').replace('10', '20'),
  )
  expect(other.faults).toEqual([])
  await other.page.close()
})

test('publish over an unseen version is refused, not lost', async () => {
  const { page } = tab
  await write(tab, YAML.replace('3000', '2'))
  // The other version is published after this page has sent its own one, so only the server can notice.
  const config = /\/v1\/configs\/orders\.yaml/
  await page.route(config, async (route) => {
    if (route.request().method() === 'PUT')
      await cluster.call('PUT', 'v1/configs/orders.yaml', YAML.replace('3000', '3'))
    await route.continue()
  })
  const refused = page.waitForResponse((response) => response.status() === 412)
  await page.getByRole('button', { name: 'Publish', exact: true }).click()
  await refused
  await page.locator('.diff .minus', { hasText: 'timeout-ms: 3' }).waitFor()
  await page.locator('.diff .plus', { hasText: 'timeout-ms: 2' }).waitFor()
  await page.unroute(config)
  await page.getByRole('button', { name: 'Continue with my text' }).click()
  await page.getByRole('button', { name: 'Publish', exact: true }).click()
  await page.getByText('What publishing changes').waitFor({ state: 'detached' })
  expect((await cluster.call('GET', 'v1/configs/orders.yaml')).content).toBe(YAML.replace('3000', '2'))
})

test('draft survives the end of the login', async () => {
  const { page } = tab
  await write(tab, 'kept: true\n')
  await page.evaluate(() => sessionStorage.clear())
  await page.reload()
  await logIn(tab)
  await page.getByText('kept: true').waitFor()
})

test('draft is hidden from the next user, and kept for its own', async () => {
  const { page } = tab
  await cluster.call('PUT', 'v1/users/editor', { password: PASSWORD })
  await cluster.call('PUT', 'v1/roles/editors/users/editor')
  await cluster.call('PUT', 'v1/roles/editors/permissions?resource=public:*:*&action=rw')
  const changeUser = async (user: string) => {
    await go('/access')
    await page.getByRole('button', { name: 'Log out' }).click()
    await logIn(tab, user)
    await go('/config/DEFAULT_GROUP/orders.yaml')
  }
  await changeUser('editor')
  await page.getByText('timeout-ms').first().waitFor()
  expect(await page.getByText('kept: true').count()).toBe(0)
  expect(await page.getByRole('button', { name: 'Publish' }).count()).toBe(0)
  await changeUser('nacos')
  await page.getByText('kept: true').waitFor()
  await page.getByRole('button', { name: 'Discard' }).click()
})

test('new user may do what its role allows', async () => {
  const { page } = tab
  await go('/access')
  await page.getByRole('button', { name: 'New user' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('User').fill('reader')
  await dialog.getByLabel('Password').fill(PASSWORD)
  await dialog.getByRole('button', { name: 'Create' }).click()
  await page.getByRole('button', { name: 'reader' }).click()
  await page.getByRole('button', { name: 'Give a role' }).click()
  await dialog.getByLabel('Role').fill('readers')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit the role' }).click()
  await page.getByRole('button', { name: 'Add a permission' }).click()
  await dialog.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('table', { name: 'Users' }).getByText('public:*:*').waitFor()

  const other = await openTab(browser, cluster.url)
  await logIn(other, 'reader')
  await go('/configs', other)
  await other.page.getByRole('link', { name: 'orders.yaml' }).waitFor()
  expect(await other.page.getByRole('button', { name: 'New config' }).count()).toBe(0)
  await other.page.getByRole('link', { name: 'orders.yaml' }).click()
  await other.page.getByText('You may read this, but not change it').waitFor()
  await other.page.getByRole('textbox', { name: 'orders.yaml' }).click()
  await other.page.keyboard.type('zzz')
  await other.page.getByRole('tab', { name: 'History' }).click()
  await other.page.locator('.history li button').last().click()
  await other.page.getByText('Read-only access').waitFor()
  expect(await other.page.getByRole('button', { name: /^(Publish|Restore|Clone|Delete)/ }).count()).toBe(0)
  await go('/access', other)
  await other.page.getByText('Only administrators change namespaces').waitFor()
  expect(await other.page.getByRole('button', { name: 'New namespace' }).count()).toBe(0)
  expect(other.faults).toEqual([])
  await other.page.close()
})

test('namespace with content is deleted only after a second confirmation', async () => {
  const { page } = tab
  await cluster.call('PUT', 'v1/namespaces/full', {})
  await cluster.call('PUT', 'v1/configs/kept?namespace=full', 'a')
  await go('/access')
  await page.getByRole('button', { name: 'full', exact: true }).click()
  await page.getByRole('table', { name: 'Namespaces' }).getByRole('button', { name: 'Delete', exact: true }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByRole('button', { name: 'Delete', exact: true }).click()
  await dialog.getByRole('button', { name: 'Delete it anyway' }).click()
  await dialog.waitFor({ state: 'detached' })
})

test('server without a lab does not offer it', async () => {
  const { page } = tab
  await go('/lab')
  await page.getByRole('heading', { name: 'This server has no lab' }).waitFor()
  await Promise.all([page.waitForResponse('**/v1/lab/stories'), go('/')])
  await page.locator('.planes').waitFor()
  expect(await page.locator('a[href^="#/lab"]').count()).toBe(0)
})

test('consistency of the default namespace is set and removed', async () => {
  const { page } = tab
  const table = page.getByRole('table', { name: 'Namespaces' })
  const dialog = page.getByRole('dialog')
  await go('/access')
  await table.getByRole('button', { name: 'public', exact: true }).click()
  for (const [level, state] of [
    ['auto(2s,50ms)', 'visible'],
    ['', 'detached'],
  ] as const) {
    await table.getByRole('button', { name: 'Consistency', exact: true }).click()
    await dialog.getByLabel('Consistency').fill(level)
    await dialog.getByRole('button', { name: 'Save' }).click()
    await dialog.waitFor({ state: 'detached' })
    await table.getByText('auto(2000ms,50ms)').waitFor({ state })
  }
})

test('another node answers on request', async () => {
  const { page } = tab
  await go('/services')
  await page.getByRole('link', { name: 'user-center' }).waitFor()
  const answered = page.locator('.freshness .node')
  const first = await answered.innerText()
  await page.locator('.freshness').click()
  await expect.poll(() => answered.innerText(), PATIENCE).not.toBe(first)
  await page.getByRole('link', { name: 'user-center' }).waitFor()
})

test('node that is cut off is reported and explained, also later', async () => {
  const { page } = tab
  await cluster.runApplication(2, { group: 'TRADE', name: 'refunds', address: '10.0.0.3:80' })
  // Without a second instance, the first would stay listed as a fallback.
  await cluster.runApplication(0, { group: 'TRADE', name: 'refunds', address: '10.0.0.4:80' })
  // Another node may have answered before, also the one to cut off.
  await page.reload()
  await go('/')
  await page.getByRole('heading', { name: 'All 3 nodes agree.' }).waitFor()
  cut(2)
  const began = Date.now()
  const signs = {
    headline: page.getByRole('heading', { name: /cannot be reached/ }),
    picture: page.getByRole('img', { name: /No link to/ }),
    ribbon: page.locator('.ribbon .trouble').last(),
  }
  const shown = Object.entries(signs).map(async ([name, sign]) => {
    await sign.waitFor({ state: 'attached' })
    return `${name} after ${Date.now() - began} ms`
  })
  console.log(`a cut is shown by ${(await Promise.all(shown)).join(', ')}`)
  await page
    .getByText(/Its instances are preserved until \w/)
    .first()
    .waitFor()
  await go('/explain/instance/TRADE/refunds/10.0.0.3:80')
  await page
    .getByText(/It is preserved until \w/)
    .first()
    .waitFor()
  await page.getByRole('heading', { name: /does not list 10.0.0.3:80/ }).waitFor()
  const seenAt = Date.now()
  // The ribbon chooses whole seconds.
  await page.waitForTimeout(3000)
  heal(2)
  await page.getByRole('heading', { name: /lists 10.0.0.3:80/ }).waitFor()

  const ribbon = page.getByRole('slider')
  const duringCut = seenAt + 1000
  // The ribbon returns to now if the chosen moment is less than four seconds ago.
  await expect.poll(async () => Number(await ribbon.getAttribute('max')), PATIENCE).toBeGreaterThan(duringCut + 5000)
  await ribbon.evaluate((slider: HTMLInputElement, at) => {
    slider.valueAsNumber = at
    slider.dispatchEvent(new Event('input', { bubbles: true }))
  }, duringCut)
  await page.getByRole('heading', { name: /does not list 10.0.0.3:80/ }).waitFor()
  await page.getByRole('button', { name: 'back to now' }).click()
  await page.getByRole('heading', { name: /lists 10.0.0.3:80/ }).waitFor()
  await go('/')
  await page.getByRole('heading', { name: 'All 3 nodes agree.' }).waitFor()
})

test('nothing failed in the browser', () => {
  expect(tab.faults).toEqual([])
})
