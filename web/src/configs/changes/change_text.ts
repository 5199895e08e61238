// The texts of recent changes and their revert, in the form of `texts.ts`. They load with the pages that need them.

import { translator } from '../../lib/translator'

export const { t } = translator({
  'changes.period': ['Period', '时间范围'],
  'changes.1h': ['Last hour', '最近 1 小时'],
  'changes.24h': ['24 hours', '24 小时'],
  'changes.7d': ['7 days', '7 天'],
  'changes.30d': ['30 days', '30 天'],
  'changes.none': ['No changes in this period', '这段时间内没有变更'],
  'changes.no_match': ['No matching changes in this period', '这段时间内没有匹配的变更'],
  'changes.none_why': [
    'This page lists the changes of the configs that you may read.',
    '本页列出你有权读取的配置的变更。',
  ],
  'changes.earlier': ['Show the last 30 days', '查看最近 30 天'],
  'changes.newest': ['Newest', '最新'],
  'changes.older': ['Older', '更早'],
  'changes.several': ['{n} configs: {names}', '{n} 个配置：{names}'],
  'change.one': ['Change', '变更'],
  'change.title': ['Change {revision}', '变更 {revision}'],
  'change.author': ['Author', '操作人'],
  'change.review': ['Review', '审批'],
  'change.approved_by': ['Approved by', '批准人'],
  'change.time': ['Time', '时间'],
  'change.bypassed': ['Review bypassed', '已跳过审批'],
  'change.insert': ['Created', '创建'],
  'change.update': ['Updated', '修改'],
  'change.delete': ['Deleted', '删除'],
  'change.gray': ['Gray version {name}', '灰度版本 {name}'],
  'change.superseded': ['Changed again since', '此后又有变更'],
  'change.show': ['Show the difference', '查看差异'],
  'change.dropped': ['The history no longer has both versions.', '历史中已不再同时保存这两个版本。'],
  'change.own_keys': ['Own keys: {before} → {after}', '专属键：{before} → {after}'],
  'revert.action': ['Revert', '撤销'],
  'revert.title': ['Revert change {revision}?', '撤销变更 {revision}？'],
  'revert.note': ['Revert change {revision}', '撤销变更 {revision}'],
  'revert.restores': [
    '{n} {n|config returns to its|configs return to their} previous version.',
    '{n} 个配置将恢复到上一版本。',
  ],
  'revert.deletes': [
    '{n} {n|config|configs} that this change created will be deleted.',
    '此变更创建的 {n} 个配置将被删除。',
  ],
  'revert.done': ['Change {revision} was reverted.', '已撤销变更 {revision}。'],
  'revert.superseded': [
    'This change cannot be reverted, because a config has changed since. Revert the later change first.',
    '此后已有配置发生变化，无法撤销此变更。请先撤销后来的变更。',
  ],
  'revert.forbidden': [
    'To revert this change, you need permission to write all of its configs.',
    '撤销此变更需要其中所有配置的写权限。',
  ],
  'revert.refused': ['This change cannot be reverted: {why}', '无法撤销此变更：{why}'],
} as const)
