// The texts of conflicts and lost replies, in the form of `texts.ts`. They load with the pages that write.

import { translator } from './translator'

export const { t } = translator({
  'write.unknown': ['It is unknown whether the change was made', '无法确定修改是否已生效'],
  'write.unknown_why': ['No confirmation has arrived. You can try again.', '没有收到服务端的确认，可以重试。'],
  'write.repeated': ['Your earlier attempt may have made this change', '你上一次的操作可能已经生效'],
  'write.repeated_why': [
    'That attempt was not confirmed. The server has rejected this repeat:',
    '上一次操作没有收到确认，本次重试被服务端拒绝：',
  ],
  'write.revoked_unconfirmed': [
    'The change is stored, but its reply was lost. A node that is cut off may still grant the old access.',
    '修改已保存，但响应丢失。失联的节点可能仍会按原有权限放行。',
  ],
  'write.secret_lost': [
    'The secret of {name} cannot be shown again. If you have created this token, revoke it and create it again.',
    '{name} 的密钥无法再次显示。如果该令牌是你创建的，请吊销后重新创建。',
  ],

  'conflict.changed': ['{name} has changed meanwhile', '{name} 已发生变化'],
  'conflict.gone': ['{name} no longer exists', '{name} 已不存在'],
  'conflict.exists': ['{name} already exists', '{name} 已存在'],
  'conflict.nothing_changed': ['Your change was not made.', '你的操作尚未执行。'],
  'conflict.repeated': [
    'Your earlier attempt was not confirmed, and may be the cause.',
    '你上一次的操作没有收到确认，可能正是它造成的。',
  ],
  'conflict.unlisted': [
    'It was created again, or a value has changed that cannot be shown.',
    '它已被重新创建，或某个无法显示的值发生了变化。',
  ],
  'conflict.replacement': ['Replacing it makes these changes:', '替换后将产生以下变更：'],
  'conflict.anyway': ['{action} anyway', '仍然{action}'],
  'conflict.replace': ['Replace', '替换'],
  'conflict.none': ['none', '无'],

  'delete.grays': [
    '{n|Its gray version ends|Its {n} gray versions end} with it. Restoring the config does not bring {n|it|them} back.',
    '它的 {n} 个灰度版本将一并结束，恢复配置时不会恢复。',
  ],
  'gray.without_config': [
    'Gray versions of deleted configs are still served:',
    '以下配置已删除，但其灰度版本仍在下发：',
  ],
  'restore.details': ['The restored version also changes:', '恢复该版本还会修改：'],

  'name.config': ['{name} in {namespace}', '{namespace} 中的 {name}'],
  'name.gray': ['The gray version {name}', '灰度版本 {name}'],
  'name.rollout': ['The rollout of {name}', '{name} 的分批发布'],
  'name.lock': ['The lock {name}', '锁 {name}'],
  'name.namespace': ['The namespace {name}', '命名空间 {name}'],
  'name.service': ['The service {name}', '服务 {name}'],
  'name.user': ['The user {name}', '用户 {name}'],
  'name.role': ['The role {name}', '角色 {name}'],
  'name.token': ['The token {name}', '令牌 {name}'],

  'fact.published': ['revision {revision} by {by}', '版本 {revision}，由 {by} 发布'],
  'fact.own_keys': ['Own keys', '专属键'],
  'fact.clients': ['Clients', '客户端'],
  'fact.started': ['Started', '开始'],
  'fact.protected': ['Protected', '受保护'],
  'fact.yes': ['yes', '是'],
  'fact.no': ['no', '否'],
  'fact.threshold': ['Protection threshold', '保护阈值'],
  'fact.fingerprint': ['Fingerprint of the password', '密码指纹'],
} as const)
