import { execFileSync } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

/**
 * Writes the generated parts of the API and CLI references. Their pages include them with an `@include` comment, which
 * the code host does not show.
 */
export function writeReferences(site: string) {
  const folder = join(site, ".vitepress/cache/reference")
  mkdirSync(folder, { recursive: true })
  for (const name of ["api", "cli"]) {
    const text = execFileSync("python3", [join(site, `${name}.py`)], { maxBuffer: Infinity, stdio: ["ignore", "pipe", "inherit"] })
    writeFileSync(join(folder, `${name}.md`), text)
  }
}
