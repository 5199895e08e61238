// The texts of changed keys and own keys, in the form of `texts.ts`. They load with the pages that need them.

import { translator } from './translator'

export const { t } = translator({
  'keys.changed': ['{n} changed {n|key|keys}', '{n} 个键有变化'],
  'keys.key': ['Key', '键'],
  'keys.before': ['Before', '变更前'],
  'keys.after': ['After', '变更后'],
  'keys.absent': ['not set', '未设置'],
  'keys.empty': ['empty', '空值'],
  'keys.same': [
    'All keys have the same values. Only comments or formatting differ.',
    '所有键的值都相同，只有注释或格式不同。',
  ],
  'keys.none': [
    'This content cannot be compared by key, so secrets may be visible.',
    '此内容无法按键对比，敏感值可能不会被隐藏。',
  ],
  'keys.line_ends': ['Line endings change from {before} to {after}.', '换行符由 {before} 变为 {after}。'],
  'keys.mixed': ['mixed', '多种混用'],
  'keys.same_lines': ['Only line endings differ.', '只有换行符不同。'],
  'keys.invisible': ['Invisible character', '不可见字符'],
  'keys.source': ['What is different in {namespace}', '与 {namespace} 的差异'],

  'reach.gray': [
    'Clients of the gray version {name} do not receive this change ({n} listening now).',
    '使用灰度版本 {name} 的客户端不会收到此变更（当前有 {n} 个在监听）。',
  ],
  'reach.deleted': ['{n} {n|listener loses|listeners lose} this config.', '{n} 个监听者将失去该配置。'],

  'own.one': ['own key', '专属键'],
  'own.title': ['Own keys', '专属键'],
  'own.count': ['{n} own {n|key|keys}', '{n} 个专属键'],
  'own.edit': ['Edit own keys', '编辑专属键'],
  'own.why': [
    'Own keys belong to this environment, like its database address. In a promotion, Select all leaves them out.',
    '专属键只属于本环境，例如数据库地址。晋级时“全选”不包含这些键。',
  ],
  'own.find': ['Find a key', '查找键'],
  'own.no_keys': ['No keys found.', '未找到任何键。'],
  'own.added': ['New own keys', '新增专属键'],
  'own.removed': ['No longer own keys', '取消专属键'],
} as const)
