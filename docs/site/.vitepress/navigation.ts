import type { DefaultTheme, LocaleSpecificConfig } from "vitepress"

type Locale = LocaleSpecificConfig<DefaultTheme.Config>

const english: Locale = {
  description: "A service registry and config center for Nacos applications, in one small server",
  themeConfig: {
    sidebar: [
      {
        text: "Start",
        items: [
          { text: "First steps", link: "/get-started/quickstart" },
          { text: "Concepts", link: "/get-started/concepts" },
          { text: "Consistency of reads", link: "/reference/consistency" },
          { text: "Break the cluster", link: "/get-started/fault-injection" },
          { text: "Moving from Nacos", link: "/operate/migrate" },
          { text: "Compatibility", link: "/reference/compatibility" },
          { text: "DNS", link: "/deploy/dns" },
        ],
      },
      {
        text: "Protocols",
        items: [
          { text: "Which one for my data?", link: "/protocols/" },
          { text: "Raft", link: "/protocols/raft" },
          { text: "Multi-Paxos", link: "/protocols/paxos" },
          { text: "ZAB", link: "/protocols/zab" },
          { text: "Distro", link: "/protocols/distro" },
          { text: "Gossip and hash slots", link: "/protocols/gossip" },
          { text: "Comparison", link: "/protocols/comparison" },
          { text: "Sandbox", link: "/protocols/sandbox" },
          { text: "Write your own story", link: "/protocols/stories" },
        ],
      },
      {
        text: "Run",
        items: [
          { text: "Production checklist", link: "/deploy/checklist" },
          { text: "Operations", link: "/deploy/install" },
          { text: "Kubernetes", link: "/deploy/kubernetes" },
          { text: "Upgrade", link: "/operate/upgrade" },
          { text: "Web pages that use the server", link: "/deploy/proxy" },
        ],
      },
      {
        text: "Cache for Redis clients",
        items: [
          { text: "Overview", link: "/operate/cache/" },
          { text: "First steps", link: "/get-started/cache" },
          { text: "A cache that runs itself", link: "/operate/cache/auto" },
          { text: "Protect the last copy", link: "/operate/cache/last-copy" },
          { text: "Operation", link: "/operate/cache/persistence" },
          { text: "Reference", link: "/reference/cache" },
        ],
      },
      {
        text: "Runbooks",
        items: [
          { text: "A node is lost", link: "/operate/runbooks/node-lost" },
          { text: "The majority is lost", link: "/operate/runbooks/majority-lost" },
          { text: "A shard has no primary", link: "/operate/runbooks/shard-down" },
          { text: "A node is lagging", link: "/operate/runbooks/node-lagging" },
          { text: "A shard has lost writes", link: "/operate/runbooks/data-loss" },
          { text: "A certificate is expiring", link: "/operate/runbooks/certificate-expiring" },
          { text: "The disk is full", link: "/operate/runbooks/disk-full" },
          { text: "A clock is wrong", link: "/operate/runbooks/clock-wrong" },
          { text: "A password is lost", link: "/operate/runbooks/password-lost" },
          { text: "Clients see wrong lists", link: "/operate/runbooks/wrong-lists" },
          { text: "The server refuses requests", link: "/operate/runbooks/refused-requests" },
        ],
      },
      {
        text: "Reference",
        items: [
          { text: "Settings", link: "/reference/settings" },
          { text: "Limits", link: "/reference/limits" },
          { text: "Metrics", link: "/reference/metrics" },
          { text: "Errors", link: "/reference/errors" },
          { text: "Glossary", link: "/reference/glossary" },
        ],
      },
      {
        text: "Evidence",
        items: [
          { text: "Guarantees", link: "/reference/guarantees" },
          { text: "Faults", link: "/contributing/faults" },
          { text: "Attacks", link: "/contributing/attacks" },
          { text: "Known issues", link: "/known-issues" },
        ],
      },
    ],
  },
}

const chinese: Locale = {
  description: "兼容 Nacos 的轻量级注册中心与配置中心",
  themeConfig: {
    sidebar: [
      {
        text: "入门",
        items: [
          { text: "快速上手", link: "/zh/get-started/quickstart" },
          { text: "核心概念", link: "/zh/get-started/concepts" },
          { text: "读一致性", link: "/zh/reference/consistency" },
          { text: "故障注入", link: "/zh/get-started/fault-injection" },
          { text: "从 Nacos 迁移（英文）", link: "/operate/migrate" },
          { text: "客户端兼容性（英文）", link: "/reference/compatibility" },
          { text: "DNS", link: "/zh/deploy/dns" },
        ],
      },
      {
        text: "协议",
        items: [
          { text: "我的数据该用哪一种？", link: "/zh/protocols/" },
          { text: "Raft", link: "/zh/protocols/raft" },
          { text: "Multi-Paxos", link: "/zh/protocols/paxos" },
          { text: "ZAB", link: "/zh/protocols/zab" },
          { text: "Distro", link: "/zh/protocols/distro" },
          { text: "Gossip 与哈希槽", link: "/zh/protocols/gossip" },
          { text: "协议对比", link: "/zh/protocols/comparison" },
          { text: "沙盒", link: "/zh/protocols/sandbox" },
          { text: "编写自己的故事", link: "/zh/protocols/stories" },
        ],
      },
      {
        text: "运维",
        items: [
          { text: "上线检查清单", link: "/zh/deploy/checklist" },
          { text: "版本升级", link: "/zh/operate/upgrade" },
          { text: "运维手册（英文）", link: "/deploy/install" },
        ],
      },
      {
        text: "Redis 协议缓存",
        items: [
          { text: "概览", link: "/zh/operate/cache/" },
          { text: "快速上手", link: "/zh/get-started/cache" },
          { text: "自动运行的缓存", link: "/zh/operate/cache/auto" },
          { text: "保护最后一份数据", link: "/zh/operate/cache/last-copy" },
          { text: "运维", link: "/zh/operate/cache/persistence" },
          { text: "参考", link: "/zh/reference/cache" },
        ],
      },
      {
        text: "故障处理",
        items: [
          { text: "节点宕机", link: "/zh/operate/runbooks/node-lost" },
          { text: "多数节点丢失", link: "/zh/operate/runbooks/majority-lost" },
          { text: "分片没有主实例", link: "/zh/operate/runbooks/shard-down" },
          { text: "节点落后", link: "/zh/operate/runbooks/node-lagging" },
          { text: "分片丢失了写入", link: "/zh/operate/runbooks/data-loss" },
          { text: "证书即将过期", link: "/zh/operate/runbooks/certificate-expiring" },
          { text: "磁盘写满", link: "/zh/operate/runbooks/disk-full" },
          { text: "时钟错误", link: "/zh/operate/runbooks/clock-wrong" },
          { text: "忘记密码", link: "/zh/operate/runbooks/password-lost" },
          { text: "实例列表不正确", link: "/zh/operate/runbooks/wrong-lists" },
          { text: "请求被拒绝", link: "/zh/operate/runbooks/refused-requests" },
        ],
      },
      {
        text: "参考",
        items: [
          { text: "配置项", link: "/zh/reference/settings" },
          { text: "资源限制（英文）", link: "/reference/limits" },
          { text: "监控指标", link: "/zh/reference/metrics" },
          { text: "错误码与处理方法", link: "/zh/reference/errors" },
        ],
      },
    ],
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
      quote: "这个页面可能还没有中文版，请切换到英文版查看。",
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
