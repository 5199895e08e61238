// `serve` for Node.js. See README.md.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

/**
 * Starts servers, which end with `stop` or with this process.
 * @param {string[]} words
 * @returns {Promise<{ api: string, redis: string, lab: string, password: string, stop(): void }>}
 */
export async function startTrine(...words) {
  const child = spawn(fileURLToPath(new URL('serve', import.meta.url)), words, { stdio: ['pipe', 'pipe', 'inherit'] })
  for await (const line of createInterface({ input: child.stdout })) {
    return { ...Object.fromEntries(line.split(' ').map((word) => word.split('='))), stop: () => void child.stdin.end() }
  }
  throw new Error(`trine ${words.join(' ')} did not start: see the log above`)
}
