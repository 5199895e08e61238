// Where the keyboard continues after the focused element has disappeared.

import { afterAll, afterEach, expect, test } from 'vitest'
import { launch, openPlace, openTab } from './browser'
import { startLab } from './lab'

const [dev, browser] = await Promise.all([startLab('dev'), launch()])
const tab = await openTab(browser, dev.url)
const { page } = tab

const button = (name: string) => page.getByRole('button', { name, exact: true })
const focused = (selector: string) => page.locator(`${selector}:focus`).waitFor()

async function search(text: string) {
  await page.keyboard.press('Control+k')
  await page.getByRole('dialog').getByRole('combobox').fill(text)
}

afterEach(() => expect(tab.faults).toEqual([]))
afterAll(async () => {
  await browser.close()
  dev.stop()
})

test('first Tab reaches the link that skips the menu', async () => {
  await page.getByRole('link', { name: 'Open the lab' }).waitFor()
  await page.keyboard.press('Tab')
  await focused('.skip')
})

test.each([
  ['Locks', '#/locks'],
  ['Raft', '#/lab/cold-start'],
])('search for %s moves the focus to the page', async (text, hash) => {
  await page.locator('.skip').focus()
  await search(text)
  await page.keyboard.press('Enter')
  await page.waitForURL(dev.url + hash)
  await focused(hash.startsWith('#/lab') ? '.lab main' : 'main')
})

test('publishing moves the focus to the selected tab', async () => {
  await page.goto(`${dev.url}#/`)
  await openPlace(tab, ['/config/DEFAULT_GROUP/app.properties'])
  await page.getByRole('textbox', { name: 'app.properties' }).fill('a=1')
  await button('Publish').press('Enter')
  await focused('[role=tab][aria-selected=true]')
})

test('closed search and closed dialog return the focus', async () => {
  await page.getByRole('textbox', { name: 'app.properties' }).focus()
  await search('dark')
  await page.keyboard.press('Enter')
  await focused('.cm-content')

  await button('Clone').press('Enter')
  await button('Cancel').press('Enter')
  await focused('button:text-is("Clone")')
})

test('publishing a gray version keeps the focus in the page', async () => {
  await page.getByRole('textbox', { name: 'app.properties' }).fill('a=2')
  await button('For some clients').press('Enter')
  await page.getByLabel('IP addresses').last().fill('10.0.0.7')
  await page.getByRole('dialog').getByRole('button', { name: 'Publish' }).press('Enter')
  await focused('[role=tab][aria-selected=true]')
  await button('Publish for all').press('Enter')
  await focused('[role=tab][aria-selected=true]')
})
