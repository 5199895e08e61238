import { existsSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { slug } from "github-slugger"
import { defineConfig, type Plugin } from "vitepress"
import { repositoryLinks } from "./links"
import { locales, searchLocales, siteTitle } from "./navigation"
import { writeReferences } from "./references"
import { tokenize } from "./search"
import { recordStories, storyLinks } from "./stories"

const root = fileURLToPath(new URL("../../..", import.meta.url))
const docs = fileURLToPath(new URL("../..", import.meta.url))
const site = fileURLToPath(new URL("..", import.meta.url))
const staticFiles = `${site}.vitepress/cache/static`

/** Without an icon, browsers request `/favicon.ico`, which is outside a site with a base path. */
const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
  <circle cx="16" cy="7" r="5" fill="#3355c8"/><circle cx="26" cy="24" r="5" fill="#0a7280"/><circle cx="6" cy="24" r="5" fill="#a13a85"/>
</svg>`

writeReferences(site)
recordStories(root, staticFiles)

/** Finds the packages that compiled pages import. Pages are not in the folder with the packages. */
const packagesOfPages: Plugin = {
  name: "packages-of-pages",
  enforce: "pre",
  resolveId(source, importer, options) {
    if (!/^vue\b/.test(source) || !importer?.startsWith(docs) || importer.startsWith(site)) return null
    return this.resolve(source, `${site}package.json`, { ...options, skipSelf: true })
  },
}

export default defineConfig({
  title: "Trine",
  base: `${process.env.BASE_PATH ?? ""}/`,
  head: [["link", { rel: "icon", href: `data:image/svg+xml,${encodeURIComponent(ICON)}` }]],
  srcDir: docs,
  srcExclude: ["site/**"],
  rewrites: (page) => page.replace(/\bREADME\.md$/, "index.md"),
  locales,
  transformPageData({ filePath, frontmatter }) {
    frontmatter.hasTranslation = existsSync(docs + (filePath.startsWith("zh/") ? filePath.slice("zh/".length) : `zh/${filePath}`))
  },
  markdown: {
    // The anchors of the code host, so that links work in both places.
    anchor: { slugify: slug },
    config: (markdown) => {
      storyLinks(root, docs)(markdown)
      repositoryLinks(docs, process.env.SOURCE_URL)(markdown)
    },
  },
  vite: { plugins: [packagesOfPages], publicDir: staticFiles },
  themeConfig: {
    siteTitle,
    search: {
      provider: "local",
      options: { locales: searchLocales, miniSearch: { options: { tokenize } } },
    },
  },
})
