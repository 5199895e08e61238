// Real processes with the lab, and the steps that its tests share.

import type { Page, Response } from 'playwright-core'
import { startTrine } from '../../tests/launcher/launcher.mjs'

export interface Lab {
  /** Address of the console, without a page. */
  url: string
  stop(): void
}

/** Starts the lab alone, or as a part of `trine dev`. */
export async function startLab(command: 'lab serve' | 'dev' = 'lab serve', ...options: string[]): Promise<Lab> {
  const { api, lab, stop } = await startTrine(...command.split(' '), ...options)
  return { url: `http://${command === 'dev' ? api.split(',')[0] : lab}/`, stop }
}

/** Result of the next POST to a route of the lab, which `act` causes. */
export async function answerTo<T>(page: Page, route: string, act: () => Promise<unknown>): Promise<T> {
  const isAnswer = (response: Response) =>
    response.url().endsWith(`/v1/lab/${route}`) && response.request().method() === 'POST'
  const [response] = await Promise.all([page.waitForResponse(isAnswer, { timeout: 280_000 }), act()])
  if (!response.ok()) throw new Error(`${route}: ${response.status()} ${await response.text()}`)
  return response.json()
}

/** Holds back the next request to `url`, until the returned function is called. */
export async function holdBack(page: Page, url: string): Promise<() => void> {
  let release!: () => void
  const released = new Promise<void>((resolve) => (release = resolve))
  await page.route(url, (route) => released.then(() => route.continue()), { times: 1 })
  return release
}

/** Waits until the player shows a step. The first is 0. */
export const atStep = (page: Page, step: number) =>
  page.locator(`.script li:nth-child(${step + 1}) [aria-current]`).waitFor({ state: 'attached' })
