// The texts of a drain, in the form of `texts.ts`. They load with their page.

import { translator } from '../lib/translator'

export const { t } = translator({
  'drain.why': [
    'Drain disables the instance and waits until every subscriber has confirmed the list without it.',
    '排空会将实例下线，并等待每个订阅者确认收到不含它的列表。',
  ],
  'drain.title': ['Drain {address}', '排空 {address}'],
  'drain.last': [
    'No other instance takes traffic. SDKs ignore an empty list, so callers continue to use this one.',
    '没有其他可用实例。SDK 会忽略空列表，调用方仍会继续访问该实例。',
  ],
  'drain.settle': ['Seconds to wait for the caches of callers', '等待调用方缓存失效的秒数'],
  'drain.settle_why': [
    'Callers may use a list after they have received a newer one. Spring Cloud LoadBalancer caches it for 35\u00a0s.',
    '调用方收到新列表后仍可能继续使用旧列表，例如 Spring Cloud LoadBalancer 会缓存 35\u00a0秒。',
  ],
  'drain.nodes': ['Waiting for all nodes', '正在等待所有节点'],
  'drain.waits': ['{n} {n|subscriber|subscribers} may still use it', '还有 {n} 个订阅者可能在使用该实例'],
  'drain.waits_why': [
    'A subscriber counts when it has confirmed the list without this instance.',
    '订阅者确认收到不含该实例的列表后才计入。',
  ],
  'drain.settling': [
    'All subscribers have confirmed. Their caches may last another {span}.',
    '所有订阅者已确认，其缓存最多还会保留 {span}。',
  ],
  'drain.safe': ['{address} can be stopped', '{address} 可以安全停止'],
  'drain.safe_why': [
    '{n|The only subscriber has|All {n} subscribers have} confirmed the list without it.',
    '全部 {n} 个订阅者已确认。',
  ],
  'drain.settled': ['The caches of callers had {span} to end.', '已为调用方缓存失效等待 {span}。'],
  'drain.not_settled': ['The caches of callers were not waited for.', '没有等待调用方的缓存失效。'],
  'drain.no_subscribers': ['It has no subscribers.', '没有订阅者。'],
  'drain.unsafe': ['{address} may still be in use', '{address} 可能仍在使用中'],
  'drain.unlisted': [
    '{n|One more subscriber is not listed, so it is unknown whether it has confirmed.|{n} more subscribers are not listed, so it is unknown whether they have confirmed.}',
    '另有 {n} 个订阅者未列出，无法得知是否已确认。',
  ],
  'drain.withdrawn': [
    '{address} was enabled after the drain began, so callers may use it. Do not stop it.',
    '{address} 在排空开始后又被上线，调用方可能正在使用，请勿停止。',
  ],
  'drain.back': ['Enable it again', '重新上线'],
} as const)
