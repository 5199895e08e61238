import { existsSync } from "node:fs"
import { dirname, relative, resolve } from "node:path"
import type { MarkdownRenderer } from "vitepress"

/**
 * Adapts links that are correct on the code host. `README.md` becomes the index page of its folder. Links to files
 * outside `docs` lead to the code host at `sourceUrl`; without one, only their text remains.
 */
export function repositoryLinks(docs: string, sourceUrl: string | undefined) {
  return (markdown: MarkdownRenderer) => {
    markdown.core.ruler.push("repository-links", ({ tokens, env }) => {
      const inline = tokens.flatMap((token) => token.children ?? [])
      for (const [at, token] of inline.entries()) {
        const href = token.type === "link_open" ? token.attrGet("href") : null
        if (!href || /^([a-z]+:|#|\/)/i.test(href)) continue
        const [path, anchor = ""] = href.split(/(?=#)/)
        const file = resolve(dirname(env.path), decodeURI(path))
        if (!relative(docs, file).startsWith("..")) {
          token.attrSet("href", href.replace(/\bREADME\.md/, "index.md"))
          continue
        }
        if (!existsSync(file)) throw new Error(`${env.path}: no file at the link ${href}`)
        if (sourceUrl) token.attrSet("href", `${sourceUrl}/${relative(resolve(docs, ".."), file)}${anchor}`)
        else unlink(token, inline.slice(at).find(({ type }) => type === "link_close")!)
      }
    })
  }
}

function unlink(...ends: { tag: string; attrs: unknown }[]) {
  for (const end of ends) Object.assign(end, { tag: "span", attrs: null })
}
