// Makes the animated pictures of a story from a real run: `node scripts/pictures.js [STORY [FOLDER]]`.

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { svelte } from '@sveltejs/vite-plugin-svelte'
import { createServer } from 'vite'

const [story = 'bob-and-tom', folder = '../docs/img'] = process.argv.slice(2)
const binary = process.env.TRINE_BIN ?? join(process.env.CARGO_TARGET_DIR ?? '../target', 'debug/trine')
const trace = JSON.parse(
  execFileSync(binary, ['lab', 'run', story, '-o', 'json'], { encoding: 'utf8', maxBuffer: Infinity }),
)

// The preferences of the console read these from the browser.
globalThis.navigator ??= { language: 'en' }
globalThis.matchMedia = () => ({ matches: false })

const vite = await createServer({
  configFile: false,
  mode: 'production',
  plugins: [svelte({ configFile: false, compilerOptions: { dev: false } })],
  server: { middlewareMode: true, ws: false, watch: null },
  optimizeDeps: { noDiscovery: true },
})
try {
  const { renderPicture } = await vite.ssrLoadModule('/src/lab/picture/render.ts')
  for (const [language, ending] of [
    ['en', '.svg'],
    ['zh', '.zh.svg'],
  ]) {
    const file = join(folder, trace.story + ending)
    writeFileSync(file, renderPicture(trace, language))
    console.log(file)
  }
} finally {
  await vite.close()
}
