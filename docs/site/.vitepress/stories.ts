import { execFileSync } from "node:child_process"
import { mkdirSync, readdirSync, rmSync } from "node:fs"
import { basename, dirname, join, relative, resolve } from "node:path"
import type { MarkdownRenderer } from "vitepress"

/** Folder of the story files, from the root of the repository. */
const STORIES = "crates/lab/lab/stories"
/** Folder of the players on the site. */
const PLAYERS = "lab"
const FRAME_STYLE = "width: 100%; height: min(900px, 88vh); border: 1px solid var(--vp-c-divider); border-radius: 8px"

/** Runs every story, and writes its player below the folder of the site's static files. */
export function recordStories(root: string, staticFiles: string) {
  const binary = process.env.TRINE_BIN ?? resolve(root, process.env.CARGO_TARGET_DIR ?? "target", "debug/trine")
  const players = join(staticFiles, PLAYERS)
  rmSync(players, { recursive: true, force: true })
  mkdirSync(players, { recursive: true })
  for (const file of readdirSync(join(root, STORIES)).filter((name) => name.endsWith(".txt"))) {
    const story = basename(file, ".txt")
    execFileSync(binary, ["lab", "run", story, "--html", join(players, `${story}.html`)], { stdio: ["ignore", "ignore", "inherit"] })
  }
}

/**
 * A link to a story file opens its player. If the link is a paragraph of its own, the player follows it on the page.
 * On the code host, the same link shows the text of the story.
 */
export function storyLinks(root: string, docs: string) {
  return (markdown: MarkdownRenderer) => {
    markdown.core.ruler.push("story-links", ({ tokens, env, Token }) => {
      for (const [at, { children }] of [...tokens.entries()].reverse()) {
        for (const link of children?.filter(({ type }) => type === "link_open") ?? []) {
          const file = resolve(dirname(env.path), decodeURI(link.attrGet("href") ?? ""))
          if (dirname(file) !== join(root, STORIES) || !file.endsWith(".txt")) continue
          const story = basename(file, ".txt")
          const language = relative(docs, env.path).startsWith("zh/") ? "zh" : "en"
          const player = `${relative(dirname(env.path), join(docs, PLAYERS, story))}.html#/lab?lang=${language}`
          // With a target, the site's router does not take the player for one of its pages.
          link.attrs = [["href", player], ["target", "_blank"]]
          const isAlone = children![0] === link && children!.findIndex(({ type }) => type === "link_close") === children!.length - 1
          if (!isAlone || tokens[at - 1].type !== "paragraph_open" || tokens[at - 1].level > 0) continue
          const frame = new Token("html_block", "", 0)
          frame.content = `<iframe src="${player}" title="${story}" loading="lazy" style="${FRAME_STYLE}"></iframe>\n`
          tokens.splice(at + 2, 0, frame)
        }
      }
    })
  }
}
