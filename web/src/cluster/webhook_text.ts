// The texts of webhooks, in the form of `texts.ts`. They load with their page.

import { translator } from '../lib/translator'

export const { t } = translator({
  'webhooks.title': ['Webhooks', 'Webhook'],
  'webhooks.name': ['Name', '名称'],
  'webhooks.state': ['State', '状态'],
  'webhooks.pending': ['Pending', '待投递'],
  'webhooks.dropped': ['Dropped', '已丢弃'],
  'webhooks.ok': ['no known failure', '未发现故障'],
  'webhooks.failing': ['failing: {reason}', '投递失败：{reason}'],
  'webhooks.inactive': [
    'inactive: it needs a quorum, and all nodes must be upgraded',
    '未生效：需要多数派，且所有节点均已升级',
  ],
} as const)
