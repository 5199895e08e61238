// One cut link between real nodes, seen from its end and from the third node.

import { afterAll, expect, test } from 'vitest'
import { launch, logIn, openPlace, openTab, picture } from './browser'
import { Cluster } from './cluster'
import { address, cutLink } from './network'

const [cluster, browser] = await Promise.all([Cluster.start('single', { withTeam: false }), launch()])
cutLink(0, 2)

afterAll(async () => {
  await browser.close()
  cluster.stop()
})

test.each([0, 1])('node %i names the link that is down', async (node) => {
  const tab = await openTab(browser, `http://${address(node)}:8848/`)
  await logIn(tab)
  for (const [name, hash] of Object.entries({ overview: '/', cluster: '/cluster' })) {
    await openPlace(tab, [hash])
    await tab.page.getByText('The link between n1 and n3 is down').waitFor()
    await picture(tab, `links-${node}-${name}`)
    expect(await tab.page.getByText(/lists other instances|cannot be reached|All nodes are connected/).count()).toBe(0)
  }
  expect(tab.faults).toEqual([])
})
