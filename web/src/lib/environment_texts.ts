// The texts of searches, comparisons and promotions, in the form of `texts.ts`. They load with these pages.

export const texts = {
  'pager.range': ['{first}–{last} of {n}', '第 {first}–{last} 项，共 {n} 项'],
  'pager.previous': ['Previous', '上一页'],
  'pager.next': ['Next', '下一页'],

  'search.text': ['Text to find', '要查找的文本'],
  'search.kind': ['What to search', '搜索对象'],
  'search.configs': ['Configs', '配置'],
  'search.instances': ['Instances', '实例'],
  'search.in': ['Search in', '搜索范围'],
  'search.in_all': ['All fields', '所有字段'],
  'search.in_name': ['Data ID', 'Data ID'],
  'search.in_group': ['Group', '分组'],
  'search.in_tag': ['Tags', '标签'],
  'search.in_content': ['Content', '内容'],
  'search.hint': [
    'Finds configs by name, group, tag and content, and instances by address and metadata. Case is ignored.',
    '按名称、分组、标签和内容查找配置，按地址和元数据查找实例，不区分大小写。',
  ],
  'search.nothing': ['No matches', '没有匹配项'],
  'search.nothing_why': ['The search covers only what you may read.', '搜索范围仅限于你有权读取的内容。'],
  'search.more_lines': ['More lines match.', '还有更多匹配的行。'],

  'compare.from': ['Source', '源命名空间'],
  'compare.to': ['Target', '目标命名空间'],
  'compare.choose': ['Choose…', '请选择…'],
  'compare.hint': [
    'Choose two namespaces to see which configs are missing or differ.',
    '选择两个命名空间，查看哪些配置缺失或不同。',
  ],
  'compare.summary': [
    '{n} {n|config differs|configs differ}, and {equal} {equal|is|are} equal.',
    '{n} 项配置不同，{equal} 项相同。',
  ],
  'compare.forbidden': [
    '{n} {n|config was|configs were} not compared, because you lack read permission in one of the namespaces.',
    '{n} 项配置未参与对比，因为你在其中一个命名空间没有读权限。',
  ],
  'compare.missing': ['Missing in {to}', '{to} 中缺失'],
  'compare.extra': ['Only in {to}', '仅存在于 {to}'],
  'compare.keys': ['{n} {n|key differs|keys differ}', '{n} 个键不同'],
  'compare.lines': ['The text differs; the preview shows the lines', '文本不同，可在预览中查看各行'],
  'compare.key': ['Key', '键'],
  'compare.more': ['and {n} more', '以及另外 {n} 个'],
  'compare.select_page': ['Select this page', '全选本页'],
  'compare.preview': ['Preview promotion ({n})', '预览晋级（{n}）'],

  'promote.title': ['Promote from {from} to {to}', '从 {from} 晋级到 {to}'],
  'promote.why': [
    'Clear the blocks in which {to} must keep its own lines, such as its database address. All configs are published together.',
    '如果 {to} 需要保留自己的某些行（例如数据库地址），请取消勾选对应的变更块。所有配置会一起发布。',
  ],
  'promote.block': ['Promote line {n}', '晋级第 {n} 行'],
  'promote.lines': ['Promote lines {n}–{last}', '晋级第 {n}–{last} 行'],
  'promote.removal': ['Remove {n} {n|line|lines}', '删除 {n} 行'],
  'promote.skipped': ['Left out: {to} keeps its lines', '已跳过：{to} 保留原有内容'],
  'promote.encrypted': ['This config is encrypted, so it is promoted as a whole.', '该配置已加密，只能整体晋级。'],
  'promote.nothing': ['Nothing would change.', '不会有任何变化。'],
  'promote.publish': ['Publish {n} {n|config|configs} to {to}', '将 {n} 项配置发布到 {to}'],
  'promote.forbidden': ['You may not change these configs in {to}.', '你无权在 {to} 中修改这些配置。'],
  'promote.outdated': [
    'A config has changed since this preview, so nothing was published. Check all blocks again.',
    '预览之后有配置发生了变化，因此未发布任何内容。请重新检查所有变更块。',
  ],
  'promote.again': ['Preview again', '重新预览'],
  'promote.back': ['Back to the comparison', '返回对比'],
} as const satisfies Record<string, readonly [string, string]>
