import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, dirname, join, relative, resolve } from "node:path"
import type { MarkdownRenderer } from "vitepress"

/** Folder of the story files, from the root of the repository. */
const STORIES = "crates/lab/lab/stories"
const COMPARISON = "crates/lab/lab/comparison.json"
const PLAYER_TEMPLATE = "web/dist/standalone.html"
/** Folder of the players on the site. */
const PLAYERS = "lab"
const FRAME_STYLE = "width: 100%; height: min(900px, 88vh); border: 1px solid var(--vp-c-divider); border-radius: 8px"

interface Comparison {
  protocols: { id: string }[]
  faults: { runs: Record<string, { story: string; text: string }> }[]
}

/**
 * Writes the lab below the folder of the site's static files: `index.html` with the comparison and the list of stories,
 * a trace `NAME.json` for each story and cell, and a player `NAME.html` for each story, which pages embed.
 */
export function recordStories(root: string, staticFiles: string) {
  const binary = process.env.TRINE_BIN ?? resolve(root, process.env.CARGO_TARGET_DIR ?? "target", "debug/trine")
  const players = join(staticFiles, PLAYERS)
  rmSync(players, { recursive: true, force: true })
  mkdirSync(players, { recursive: true })
  const lab = (...args: string[]) =>
    execFileSync(binary, ["lab", ...args, "-o", "json"], { encoding: "utf8", maxBuffer: Infinity, stdio: ["ignore", "pipe", "inherit"] })

  const template = readFileSync(join(root, PLAYER_TEMPLATE), "utf8")
  const writePlayer = (name: string, data: object) => {
    // A caption must not end the script element that holds the data.
    const json = JSON.stringify({ ...data, manual: "../" }).replaceAll("<", "\\u003c")
    writeFileSync(join(players, `${name}.html`), template.replace("__LAB_DATA__", () => json))
  }

  const stories: { story: string }[] = JSON.parse(lab("list"))
  for (const { story } of stories) {
    const trace = lab("run", story)
    writeFileSync(join(players, `${story}.json`), trace)
    writePlayer(story, { traces: [JSON.parse(trace)], comparison: null })
  }

  const comparison: Comparison = JSON.parse(lab("compare"))
  const cells = comparison.faults.flatMap(({ runs }) => Object.values(runs))
  const firstCell = comparison.faults[0].runs[comparison.protocols[0].id]
  // A debug build needs minutes for all cells.
  for (const { story, text } of process.env.QUICK_LAB ? [firstCell] : cells) {
    const file = join(players, `${story}.txt`)
    writeFileSync(file, text)
    writeFileSync(join(players, `${story}.json`), lab("run", file))
  }

  writePlayer("index", { traces: [], stories, comparison })
}

/**
 * A link to the folder of the stories opens the lab, and one to the recorded results opens the comparison.
 * A link to a story file opens its player. If the link is a paragraph of its own, the player follows it on the page.
 * On the code host, the same link shows the text of the story.
 */
export function storyLinks(root: string, docs: string) {
  return (markdown: MarkdownRenderer) => {
    markdown.core.ruler.push("story-links", ({ tokens, env, Token }) => {
      for (const [at, { children }] of [...tokens.entries()].reverse()) {
        for (const link of children?.filter(({ type }) => type === "link_open") ?? []) {
          const file = resolve(dirname(env.path), decodeURI(link.attrGet("href") ?? ""))
          const story = dirname(file) === join(root, STORIES) && file.endsWith(".txt") ? basename(file, ".txt") : undefined
          const route = story ?? { [join(root, STORIES)]: "", [join(root, COMPARISON)]: "compare" }[file]
          if (route === undefined) continue
          const language = relative(docs, env.path).startsWith("zh/") ? "zh" : "en"
          const players = relative(dirname(env.path), join(docs, PLAYERS))
          // With a target, the site's router does not take the player for one of its pages.
          link.attrs = [["href", `${players}/index.html#/lab/${route}?lang=${language}`], ["target", "_blank"]]
          const isAlone = children![0] === link && children!.findIndex(({ type }) => type === "link_close") === children!.length - 1
          if (!story || !isAlone || tokens[at - 1].type !== "paragraph_open" || tokens[at - 1].level > 0) continue
          const frame = new Token("html_block", "", 0)
          frame.content = `<iframe src="${players}/${story}.html#/lab?lang=${language}" title="${story}" loading="lazy" style="${FRAME_STYLE}"></iframe>\n`
          tokens.splice(at + 2, 0, frame)
        }
      }
    })
  }
}
