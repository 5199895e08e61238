// What a visitor does on the site. No test may cause an error, or a request that leaves the site.

import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { launch, openProfile, serve } from "./site.js"

const ENGLISH = { folder: "", title: "Trine manual", tour: "Tour the console", search: "Search", word: "quorum", lab: "Lab", play: "Play", manual: "Manual" }
const CHINESE = { folder: "zh/", title: "Trine 使用手册", tour: "控制台导览", search: "搜索", word: "多数派", lab: "实验室", play: "播放", manual: "手册" }

let site
let browser

before(async () => {
  site = await serve()
  browser = await launch()
})
after(async () => {
  await browser?.close()
  site?.stop()
})

function visit(name, path, steps) {
  test(name, async (t) => {
    const { context, faults } = await openProfile(browser, site.url)
    t.after(() => context.close())
    const page = await context.newPage()
    try {
      await page.goto(`./${path}`)
      await steps(page)
    } finally {
      // A fault explains more than the timeout that it causes.
      assert.deepEqual(faults, [])
    }
  })
}

/** Waits until the scripts of a page have taken over. */
const hydrated = (page) => page.waitForFunction(() => document.querySelector("#app").__vue_app__)
const link = (scope, name) => scope.getByRole("link", { name, exact: true })
const atStep = (player, step) => player.locator(`.script li:nth-child(${step}) [aria-current]`).waitFor({ state: "attached" })

async function openInNewTab(page, link) {
  const [tab] = await Promise.all([page.context().waitForEvent("page"), link.click()])
  return tab
}

for (const { folder, title, tour, search, word, lab, play, manual } of [ENGLISH, CHINESE]) {
  visit(`/${folder} leads to a page with pictures, which survives a reload`, folder, async (page) => {
    await page.getByRole("heading", { name: title }).waitFor()
    await hydrated(page)
    await link(page.locator("aside"), tour).click()
    await page.getByRole("heading", { name: tour }).waitFor()
    await page.reload()
    const pictures = await page.locator("main img").all()
    assert.notEqual(pictures.length, 0)
    for (const picture of pictures) await picture.evaluate((image) => image.decode())
  })

  visit(`/${folder} finds a word, and opens its page`, folder, async (page) => {
    await hydrated(page)
    await page.getByRole("button", { name: search }).click()
    await page.getByRole("searchbox").fill(word)
    await page.getByRole("option").first().click()
    await page.getByRole("heading", { name: title }).waitFor({ state: "detached" })
    await page.locator("main").getByText(word).first().waitFor()
  })

  visit(`/${folder} leads to a page whose story plays`, folder, async (page) => {
    await hydrated(page)
    await page.locator("main a[href$='protocols/raft.html']").first().click()
    await page.locator("iframe").scrollIntoViewIfNeeded()
    const player = page.frameLocator("iframe")
    await player.getByRole("button", { name: play, exact: true }).click()
    await atStep(player, 2)
  })

  visit(`/${folder} leads to the lab, and back`, folder, async (page) => {
    const tab = await openInNewTab(page, link(page.getByRole("banner"), lab))
    await atStep(tab, 1)
    await link(tab, manual).click()
    await tab.getByRole("heading", { name: title }).waitFor()
  })
}

for (const [from, to] of [["protocols/raft.html", "zh/protocols/raft.html"], ["known-issues.html", "zh/"]]) {
  visit(`language menu of /${from} leads to /${to}`, from, async (page) => {
    await hydrated(page)
    await page.getByRole("button", { name: "Change language" }).hover()
    await link(page.getByRole("banner"), "简体中文").click()
    await page.waitForURL(site.url + to)
    await page.locator("html:lang(zh) main h1").waitFor()
  })
}

visit("lab says that a story downloads, and then plays it", "lab/#/lab/compare", async (page) => {
  const request = new Promise((resolve) => page.route("**/bob-and-tom.json", resolve))
  await page.goto("./lab/#/lab/bob-and-tom")
  await page.getByRole("progressbar", { name: "Downloading the recording…" }).waitFor()
  await (await request).continue()
  await page.getByRole("button", { name: "Next", exact: true }).click()
  await atStep(page, 2)
})

visit("protocol page in the lab links to the manual", "lab/#/lab/bob-and-tom?read=page", async (page) => {
  const tab = await openInNewTab(page, page.locator("article a[href^='../']").first())
  await tab.locator(".vp-doc h1").waitFor()
})

visit("comparison opens its cells", "lab/", async (page) => {
  await link(page, "Compare the protocols").click()
  await page.getByLabel("stale-read fallback").check()
  const cells = await page.locator(".matrix a").all()
  assert.notEqual(cells.length, 0)
  for (const cell of process.env.QUICK_LAB ? cells.slice(0, 1) : cells) {
    await cell.click()
    await atStep(page, 1)
    await link(page, "Back to the comparison").click()
  }
})

// VitePress ignores an `@include` whose file is missing.
visit("the API reference leads from a route to its type", "reference/api.html", async (page) => {
  await page.getByRole("heading", { name: "GET /v1/status" }).waitFor()
  await link(page.locator("main"), "WriteResult").first().click()
  await page.locator("h3#type-writeresult").waitFor()
})

visit("the CLI reference has nested commands with their options", "reference/cli.html", async (page) => {
  await page.locator("#trine-config-gray-put ~ table").first().getByText("--ips").first().waitFor()
})
