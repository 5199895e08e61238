import type { DefaultTheme, LocaleSpecificConfig } from "vitepress"

type Locale = LocaleSpecificConfig<DefaultTheme.Config>

const english: Locale = {
  description: "A service registry and config center for Nacos applications, in one small server",
  themeConfig: {
    sidebar: [
      {
        text: "Start",
        items: [
          { text: "First steps", link: "/first-steps" },
          { text: "Concepts", link: "/concepts" },
          { text: "Consistency of reads", link: "/consistency" },
          { text: "Break the cluster", link: "/fault-injection" },
          { text: "Moving from Nacos", link: "/migration" },
          { text: "Compatibility", link: "/compatibility" },
          { text: "DNS", link: "/dns" },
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
          { text: "Production checklist", link: "/production" },
          { text: "Operations", link: "/operations" },
          { text: "Kubernetes", link: "/kubernetes" },
          { text: "Upgrade", link: "/upgrade" },
          { text: "Web pages that use the server", link: "/web-pages" },
        ],
      },
      {
        text: "Cache for Redis clients",
        items: [
          { text: "Overview", link: "/cache/" },
          { text: "First steps", link: "/cache/first-steps" },
          { text: "A cache that runs itself", link: "/cache/auto" },
          { text: "Protect the last copy", link: "/cache/last-copy" },
          { text: "Operation", link: "/cache/operation" },
          { text: "Reference", link: "/cache/reference" },
        ],
      },
      {
        text: "Runbooks",
        items: [
          { text: "A node is lost", link: "/runbooks/node-lost" },
          { text: "The majority is lost", link: "/runbooks/majority-lost" },
          { text: "A shard has no primary", link: "/runbooks/shard-down" },
          { text: "A node is lagging", link: "/runbooks/node-lagging" },
          { text: "A shard has lost writes", link: "/runbooks/data-loss" },
          { text: "A certificate is expiring", link: "/runbooks/certificate-expiring" },
          { text: "The disk is full", link: "/runbooks/disk-full" },
          { text: "A clock is wrong", link: "/runbooks/clock-wrong" },
          { text: "A password is lost", link: "/runbooks/password-lost" },
          { text: "Clients see wrong lists", link: "/runbooks/wrong-lists" },
          { text: "The server refuses requests", link: "/runbooks/refused-requests" },
        ],
      },
      {
        text: "Reference",
        items: [
          { text: "Settings", link: "/settings" },
          { text: "Limits", link: "/limits" },
          { text: "Metrics", link: "/metrics" },
          { text: "Errors", link: "/errors" },
          { text: "Glossary", link: "/glossary" },
        ],
      },
      {
        text: "Evidence",
        items: [
          { text: "Guarantees", link: "/guarantees" },
          { text: "Faults", link: "/faults" },
          { text: "Attacks", link: "/attacks" },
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
          { text: "快速上手", link: "/zh/first-steps" },
          { text: "核心概念", link: "/zh/concepts" },
          { text: "读一致性", link: "/zh/consistency" },
          { text: "故障注入", link: "/zh/fault-injection" },
          { text: "从 Nacos 迁移（英文）", link: "/migration" },
          { text: "客户端兼容性（英文）", link: "/compatibility" },
          { text: "DNS", link: "/zh/dns" },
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
          { text: "上线检查清单", link: "/zh/production" },
          { text: "版本升级", link: "/zh/upgrade" },
          { text: "运维手册（英文）", link: "/operations" },
        ],
      },
      {
        text: "Redis 协议缓存",
        items: [
          { text: "概览", link: "/zh/cache/" },
          { text: "快速上手", link: "/zh/cache/first-steps" },
          { text: "自动运行的缓存", link: "/zh/cache/auto" },
          { text: "保护最后一份数据", link: "/zh/cache/last-copy" },
          { text: "运维", link: "/zh/cache/operation" },
          { text: "参考", link: "/zh/cache/reference" },
        ],
      },
      {
        text: "故障处理",
        items: [
          { text: "节点宕机", link: "/zh/runbooks/node-lost" },
          { text: "多数节点丢失", link: "/zh/runbooks/majority-lost" },
          { text: "分片没有主实例", link: "/zh/runbooks/shard-down" },
          { text: "节点落后", link: "/zh/runbooks/node-lagging" },
          { text: "分片丢失了写入", link: "/zh/runbooks/data-loss" },
          { text: "证书即将过期", link: "/zh/runbooks/certificate-expiring" },
          { text: "磁盘写满", link: "/zh/runbooks/disk-full" },
          { text: "时钟错误", link: "/zh/runbooks/clock-wrong" },
          { text: "忘记密码", link: "/zh/runbooks/password-lost" },
          { text: "实例列表不正确", link: "/zh/runbooks/wrong-lists" },
          { text: "请求被拒绝", link: "/zh/runbooks/refused-requests" },
        ],
      },
      {
        text: "参考",
        items: [
          { text: "配置项", link: "/zh/settings" },
          { text: "资源限制（英文）", link: "/limits" },
          { text: "监控指标", link: "/zh/metrics" },
          { text: "错误码与处理方法", link: "/zh/errors" },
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
