// A search finds a text in every version that is served or proposed. With `PICTURES=DIR`, it stores a picture in this folder.

import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, picture, type Tab } from './browser'
import { Cluster } from './cluster'

let cluster: Cluster
let browser: Browser
let tab: Tab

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

test('hits in a gray version and in an open request are named, and lead there', async () => {
  const { page } = tab
  const route = (rest = '') => `v1/configs/db.yaml${rest}?namespace=prod`
  await cluster.call('PUT', 'v1/namespaces/prod', {})
  await cluster.call('PUT', route(), 'host: old-db-1')
  await cluster.call('PUT', route('/gray/tag_blue'), { content: 'host: old-db-2' })
  await cluster.call('PUT', 'v1/namespaces/prod/protection')
  await cluster.call('PUT', `${route()}&request=Move`, 'host: old-db-3')
  const hits = page.locator('.list a')
  const search = () => openPlace(tab, ['/search?text=old-db'])

  await search()
  await picture(tab, 'search-versions')
  expect(await hits.allInnerTexts()).toEqual(['db.yaml', 'db.yaml · gray version tag_blue', 'db.yaml · open request 1'])
  await hits.nth(1).click()
  await page.locator('.diff .plus', { hasText: 'old-db-2' }).waitFor()
  await search()
  await hits.nth(2).click()
  await page.getByRole('button', { name: 'Withdraw' }).waitFor()
})
