// Every address in the built pages and style sheets leads somewhere.

import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { DIST, launch } from "./site.js"

const SITE = `https://site.invalid${process.env.BASE_PATH ?? ""}/`
const files = readdirSync(DIST, { recursive: true })
const read = (file) => readFileSync(join(DIST, file), "utf8")

/** Runs in the browser. */
function parse(html) {
  const page = new DOMParser().parseFromString(html, "text/html")
  const values = (selector, name) => [...page.querySelectorAll(selector)].map((element) => element.getAttribute(name))
  return {
    ids: values("[id]", "id"),
    links: values("a[href]", "href"),
    // Browsers request an icon even if the page names none.
    assets: [...values("[src]", "src"), ...values("link[href]", "href"), values("link[rel=icon]", "href")[0] ?? "/favicon.ico"],
  }
}

async function parsePages(t) {
  const browser = await launch()
  t.after(() => browser.close())
  const page = await browser.newPage()
  const pages = new Map()
  for (const file of files.filter((file) => file.endsWith(".html"))) pages.set(file, await page.evaluate(parse, read(file)))
  return pages
}

/** Why `url` leads nowhere, if it does. */
function problemOf(url, pages) {
  if (!url.href.startsWith(SITE)) return "outside the site"
  const file = decodeURI(url.pathname.slice(new URL(SITE).pathname.length)).replace(/(?<=^|\/)$/, "index.html")
  if (!files.includes(file)) return "no such file"
  const anchor = decodeURIComponent(url.hash.slice(1))
  const isLabRoute = anchor.startsWith("/")
  if (anchor && !isLabRoute && !pages.get(file)?.ids.includes(anchor)) return "no such anchor"
}

test("links and assets resolve below the base path", async (t) => {
  const pages = await parsePages(t)
  assert.ok(pages.has("index.html"))
  const addresses = [
    ...[...pages].map(([file, { links, assets }]) => [file, [...links.filter((link) => !/^(https?|mailto):/.test(link)), ...assets]]),
    ...files.filter((file) => file.endsWith(".css")).map((file) => [file, read(file).match(/(?<=url\(["']?)(?!["'])[^"')]+/g) ?? []]),
  ]
  const problems = addresses.flatMap(([file, all]) =>
    [...new Set(all)].flatMap((address) => {
      const problem = !address.startsWith("data:") && problemOf(new URL(address, SITE + file), pages)
      return problem ? [`${file}: ${address}: ${problem}`] : []
    }),
  )
  assert.deepEqual(problems, [])
})
