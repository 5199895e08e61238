// Builds `standalone.html`: the lab in one file. `trine lab run --html` puts its traces in the place of the marker.

import { createHash } from 'node:crypto'
import { svelte } from '@sveltejs/vite-plugin-svelte'
import { build, type Plugin, type Rolldown } from 'vite'

const hash = (text: string) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`

const page = (script: string, style: string, licenses: string) => `<!doctype html>
<html lang="en" data-theme="light">
<head>
<meta charset="utf-8">
<meta http-equiv="content-security-policy" content="default-src 'none'; script-src ${hash(script)}; style-src ${hash(style)}; img-src data:; connect-src 'self'; form-action 'none'; base-uri 'none'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Trine</title>
<link rel="icon" href="data:,">
<style>${style}</style>
</head>
<body>
<noscript>This page needs JavaScript. \`trine lab run\` prints a story as text.</noscript>
<script type="application/json" id="lab-data">__LAB_DATA__</script>
<script type="module">${script}</script>
</body>
</html>
<!--
${licenses}
-->
`

async function bundle(root: string): Promise<string> {
  const { output } = (await build({
    root,
    configFile: false,
    logLevel: 'warn',
    plugins: [svelte({ configFile: false })],
    build: {
      write: false,
      target: 'es2023',
      modulePreload: false,
      license: true,
      rolldownOptions: { input: 'src/lab/standalone.ts' },
    },
  })) as Rolldown.RolldownOutput
  const [script, style, licenses] = ['.js', '.css', '.md'].map((ending) => {
    const files = output.filter(({ fileName }) => fileName.endsWith(ending))
    if (files.length !== 1)
      throw new Error(`standalone.html needs one ${ending} file, but the build has ${files.length}`)
    return (files[0].type === 'chunk' ? files[0].code : String(files[0].source)).trim()
  })
  // The HTML parser would end the element there, or miss its end.
  if (/<\/?script/i.test(script)) throw new Error('the script of standalone.html contains a script tag')
  return page(script, style, licenses)
}

export function standalone(): Plugin {
  return {
    name: 'standalone',
    apply: 'build',
    async generateBundle() {
      this.emitFile({ type: 'asset', fileName: 'standalone.html', source: await bundle(this.environment.config.root) })
    },
  }
}
