// One session in the sandbox. `crates/lab/lab/tests/simulation/sessions.rs` covers the other protocols and the limits.

import { expect, onTestFinished, test } from 'vitest'
import { violations, withAxe } from './accessibility'
import { launch, openTab } from './browser'
import { startLab } from './lab'

test('a session with a dropped message and a forced timeout survives a reload', async () => {
  const lab = await startLab()
  onTestFinished(() => lab.stop())
  const browser = await launch()
  onTestFinished(() => browser.close())
  const { page, faults } = await openTab(browser, `${lab.url}#/lab/sandbox?size=3`)
  const button = (name: string) => page.getByRole('button', { name, exact: true })
  const history = page.getByRole('list', { name: 'History' })
  const selection = page.getByRole('region', { name: 'Selection' })

  await button('Write').click()
  await history.getByText('write n1').waitFor()
  expect(await selection.textContent()).toContain('matchIndex')
  await page.getByRole('slider', { name: 'Time' }).fill('10')
  await button('AppendEntries v1 from n1 to n2').press('Enter')
  await selection.getByText('prevLogIndex').waitFor()
  await button('Drop this message').click()
  await selection.getByText('Dropped.').waitFor()
  await button('Act on n3').click()
  await button('Force timeout').click()
  await button('PreVote from n3 to n2').waitFor()

  const before = await history.textContent()
  await page.reload()
  await button('PreVote from n3 to n2').waitFor()
  expect(await history.textContent()).toBe(before)
  await withAxe(page)
  expect(await violations(page)).toEqual([])
  await button('Play').click()
  await page.getByRole('list', { name: 'Requests' }).getByText('ok').waitFor()
  expect(faults).toEqual([])
})
