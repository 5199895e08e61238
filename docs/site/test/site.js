// The built site behind a plain file server, and a browser.

import { spawn } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { chromium } from "playwright-core"

export const DIST = fileURLToPath(new URL("../.vitepress/dist", import.meta.url))
const BASE_PATH = process.env.BASE_PATH ?? ""

export const launch = () => chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium" })

/** Serves the site below `BASE_PATH`, and nothing beside it. Like GitHub Pages, the server knows only files and index pages. */
export async function serve() {
  const folder = mkdtempSync(join(tmpdir(), "trine-site-"))
  const root = join(folder, "root")
  mkdirSync(dirname(root + BASE_PATH), { recursive: true })
  symlinkSync(DIST, root + BASE_PATH)
  const options = ["--bind", "127.0.0.1", "--directory", root]
  const server = spawn("python3", ["-u", "-m", "http.server", ...options, "0"], { stdio: ["ignore", "pipe", "ignore"] })
  const stop = () => {
    server.kill()
    rmSync(folder, { recursive: true })
  }
  for await (const line of createInterface(server.stdout)) {
    return { url: `http://127.0.0.1:${/port (\d+)/.exec(line)[1]}${BASE_PATH}/`, stop }
  }
  throw new Error("the file server did not start")
}

/** Opens a browser profile. `faults` collects the errors of all its pages, and blocked requests that would leave the site. */
export async function openProfile(browser, site) {
  const context = await browser.newContext({ baseURL: site, viewport: { width: 1366, height: 900 }, locale: "en-GB" })
  context.setDefaultTimeout(60_000)
  const faults = []
  context.on("weberror", (error) => faults.push(error.error().stack))
  context.on("console", (message) => message.type() === "error" && faults.push(`${message.text()} ${message.location().url}`))
  context.on("response", (response) => response.status() >= 400 && faults.push(`${response.status()} ${response.url()}`))
  await context.route(
    ({ href }) => !href.startsWith(site),
    (route) => {
      faults.push(`outside the site: ${route.request().url()}`)
      return route.abort()
    },
  )
  return { context, faults }
}
