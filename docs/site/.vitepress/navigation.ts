import { readFileSync } from "node:fs"
import { posix } from "node:path"
import type { DefaultTheme, LocaleSpecificConfig } from "vitepress"

type Locale = LocaleSpecificConfig<DefaultTheme.Config>

/** Builds the sidebar from the table of contents in `folder`: a group for each heading, an item for each listed link. */
function sidebar(folder: string): DefaultTheme.SidebarItem[] {
  const contents = readFileSync(new URL(`../..${folder}README.md`, import.meta.url), "utf8")
  const sections = contents.split(/^##+ /m).slice(1)
  return sections.map((section, index) => ({
    text: section.split("\n")[0],
    collapsed: index > 0,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\.md\)/gm)].map(([, text, page]) => ({
      text: text.replaceAll("`", ""),
      link: posix.join(folder, page).replace(/README$/, ""),
    })),
  }))
}

const version = readFileSync(new URL("../../../Cargo.toml", import.meta.url), "utf8").match(/^version = "(.+)"/m)![1]

/** The name in the header. */
export const siteTitle = `Trine ${version}`

/** The links of the header to the code host, if the site knows it. */
function sourceLinks(changelog: string, source: string): DefaultTheme.NavItem[] {
  const url = process.env.SOURCE_URL
  return url ? [{ text: changelog, link: `${url}/CHANGELOG.md` }, { text: source, link: url }] : []
}

const english: Locale = {
  description: "A service registry and config center for Nacos applications, in one small server",
  themeConfig: {
    nav: [{ text: "Lab", link: "/lab/index.html#/lab?lang=en", target: "_blank" }, ...sourceLinks("Changelog", "Source")],
    sidebar: sidebar("/"),
  },
}

const chinese: Locale = {
  description: "兼容 Nacos 的轻量级注册中心与配置中心",
  themeConfig: {
    nav: [{ text: "实验室", link: "/lab/index.html#/lab?lang=zh", target: "_blank" }, ...sourceLinks("更新日志", "源码")],
    sidebar: sidebar("/zh/"),
    outline: { label: "本页内容" },
    docFooter: { prev: "上一页", next: "下一页" },
    darkModeSwitchLabel: "外观",
    lightModeSwitchTitle: "切换到浅色模式",
    darkModeSwitchTitle: "切换到深色模式",
    sidebarMenuLabel: "目录",
    returnToTopLabel: "回到顶部",
    langMenuLabel: "切换语言",
    skipToContentLabel: "跳到正文",
    notFound: {
      title: "没有找到页面",
      quote: "请使用搜索，或者返回首页。",
      linkText: "返回首页",
    },
  },
}

export const locales = {
  root: { label: "English", lang: "en", ...english },
  zh: { label: "简体中文", lang: "zh-CN", ...chinese },
}

/** Texts of the search box. */
export const searchLocales: DefaultTheme.LocalSearchOptions["locales"] = {
  zh: {
    translations: {
      button: { buttonText: "搜索", buttonAriaLabel: "搜索" },
      modal: {
        displayDetails: "显示详细内容",
        resetButtonTitle: "清空",
        backButtonTitle: "关闭",
        noResultsText: "没有找到结果：",
        footer: { selectText: "打开", navigateText: "选择", closeText: "关闭" },
      },
    },
  },
}
