// Real processes with the lab, and the steps that its tests share.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Page, Response } from 'playwright-core'
import { BINARY } from './cluster'

export const SERVE = 'lab serve --listen 127.0.0.1:0'
export const DEV = 'dev --listen-api 127.0.0.1:0 --listen-peer 127.0.0.1:0 --listen-redis 127.0.0.1:0'

export interface Lab {
  /** Address of the console, without a page. */
  url: string
  stop(): void
}

/** Starts the program, and reads the first address of its start message. */
export function startLab(command: string): Promise<Lab> {
  const child = spawn(BINARY, command.split(' '), { stdio: ['ignore', 'pipe', process.env.VERBOSE ? 'inherit' : 'ignore'] })
  return new Promise((resolve, reject) => {
    const lines = createInterface({ input: child.stdout })
    lines.on('line', (line) => {
      const [origin] = /http:\/\/127\.0\.0\.1:\d+/.exec(line) ?? []
      if (origin) resolve({ url: `${origin}/`, stop: () => child.kill('SIGKILL') })
    })
    lines.on('close', () => reject(new Error(`${BINARY} ${command} printed no address`)))
  })
}

/** Result of the next POST to a route of the lab, which `act` causes. */
export async function answerTo<T>(page: Page, route: string, act: () => Promise<unknown>): Promise<T> {
  const isAnswer = (response: Response) => response.url().endsWith(`/v1/lab/${route}`) && response.request().method() === 'POST'
  const [response] = await Promise.all([page.waitForResponse(isAnswer, { timeout: 280_000 }), act()])
  if (!response.ok()) throw new Error(`${route}: ${response.status()} ${await response.text()}`)
  return response.json()
}

/** Waits until the player shows a step. The first is 0. */
export const atStep = (page: Page, step: number) => page.locator(`.script li:nth-child(${step + 1}) [aria-current]`).waitFor({ state: 'attached' })
