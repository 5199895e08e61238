import { svelte } from '@sveltejs/vite-plugin-svelte'
import { defineConfig } from 'vitest/config'
import { standalone } from './scripts/standalone.ts'

/** Server behind `npm run dev`. */
const server = process.env.TRINE_SERVER ?? 'http://127.0.0.1:8848'

export default defineConfig({
  // Relative, so that the console also works below a path of a reverse proxy.
  base: './',
  plugins: [svelte({ configFile: false }), standalone()],
  build: {
    target: 'es2023',
    // Inlined files would need a weaker content security policy.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    // Licences of the packages in the bundle. The server serves them, so every copy of the program contains them.
    license: { fileName: 'assets/licenses.md' },
  },
  server: { proxy: { '/v1': server, '/nacos': server } },
  preview: { proxy: { '/v1': server, '/nacos': server } },
  test: {
    projects: [
      { extends: true, test: { name: 'unit', include: ['src/**/*.test.ts'], setupFiles: 'test/unit_setup.ts' } },
      {
        extends: true,
        test: {
          name: 'browser',
          include: ['test/**/*.test.ts'],
          fileParallelism: false,
          testTimeout: 300_000,
          hookTimeout: 300_000,
        },
      },
    ],
  },
})
