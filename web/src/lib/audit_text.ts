// The texts of the audit log, in the form of `texts.ts`. They load with its page.

import { translator } from './translator'

export const { t } = translator({
  'audit.title': ['Audit log', '审计日志'],
  'audit.time': ['Time', '时间'],
  'audit.actor': ['User', '用户'],
  'audit.address': ['Address', '来源地址'],
  'audit.action': ['Action', '操作'],
  'audit.resource': ['Resource', '资源'],
  'audit.result': ['Result', '结果'],
  'audit.all': ['All results', '全部结果'],
  'audit.since': ['From', '开始时间'],
  'audit.until': ['Until', '结束时间'],
  'audit.export': ['Export', '导出'],
  'audit.exported': ['Exported {n} {n|record|records}', '已导出 {n} 条记录'],
  'audit.newest': ['Newest records', '最新记录'],
  'audit.newer': ['Newer records', '较新的记录'],
  'audit.older': ['Older records', '更早的记录'],
  'audit.empty': [
    'No records match. User and address must match exactly.',
    '没有匹配的记录。用户和来源地址必须完全一致。',
  ],
} as const)
