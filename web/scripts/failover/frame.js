// Draws one moment of a recording as a page: the console, a caption, and a timeline for each client.

import { readFileSync } from 'node:fs'

export const CONSOLE = { width: 960, height: 326 }
export const FRAME = { width: CONSOLE.width + 2, height: 614 }
/** A longer time without a reply is shown as a pause. */
const PAUSE_MS = 1_000

const STYLES = ['../../src/styles/tokens.css', 'frame.css']
  .map((path) => readFileSync(new URL(path, import.meta.url), 'utf8'))
  .join('')

const TEXTS = {
  'en-GB': {
    before: (node) => `Three clients write to ${node}, the Raft leader and the cache’s primary.`,
    killed: (node) => `${node} is killed. The other two nodes take over.`,
    after: (node) => `${node} is dead. The config center, the registry and the cache go on.`,
    config: ['Config center', 'publishes a config'],
    registry: ['Registry', 'registers an instance'],
    cache: ['Cache', 'increments a counter'],
    kill: (node) => `kill ${node}`,
    pause: (seconds) => `${seconds} s pause`,
    waiting: 'waiting',
    legend: 'Each bar is a successful write, in the color of the node that served it.',
    source: 'Recorded in real time from <code>trine dev --demo</code>',
  },
  'zh-CN': {
    before: (node) => `三个客户端正在写入 ${node}，它既是 Raft Leader，也是缓存的主实例。`,
    killed: (node) => `${node} 被强杀，另外两个节点开始接管。`,
    after: (node) => `${node} 已宕机，配置中心、注册中心和缓存继续提供服务。`,
    config: ['配置中心', '发布配置'],
    registry: ['注册中心', '注册实例'],
    cache: ['缓存', '递增计数器'],
    kill: (node) => `强杀 ${node}`,
    pause: (seconds) => `暂停 ${seconds} 秒`,
    waiting: '等待中',
    legend: '每根竖条是一次成功的写入，颜色表示处理它的节点。',
    source: '录自 <code>trine dev --demo</code>，未加速',
  },
}

/** The periods without a reply, including one that lasts until now. */
function pauses(replies, now) {
  const periods = replies.map(({ at }, index) => ({ from: at, to: replies[index + 1]?.at ?? now }))
  return periods.filter(({ from, to }) => to - from > PAUSE_MS)
}

function drawLane(plane, replies, { now, dead, texts }) {
  const [name, action] = texts[plane]
  const bar = ({ at, value }) => `<i style="--at: ${at}; color: var(--${value})"></i>`
  const pause = ({ from, to }) =>
    `<em style="--at: ${from}; --length: ${to - from}">${texts.pause(((to - from) / 1000).toFixed(1))}</em>`
  const last = replies.at(-1)
  const isServed = last && last.value !== dead && now - last.at <= PAUSE_MS
  const status = isServed ? `<b style="color: var(--${last.value})">● ${last.value}</b>` : texts.waiting
  return `
    <div class="name"><b>${name}</b>${action}</div>
    <div class="track">${replies.map(bar).join('')}${pauses(replies, now).map(pause).join('')}</div>
    <div class="status">${status}</div>`
}

export function drawFrame({ victim, killedAt, duration, replies, screens }, locale, now) {
  const texts = TEXTS[locale]
  const isPast = ({ at }) => at <= now
  const screen = screens[locale].findLast(isPast) ?? screens[locale][0]
  const lanes = Object.entries(replies).map(([plane, all]) => [plane, all.filter(isPast)])
  const hasRecovered = lanes.every(([, past]) => past.some(({ value }) => value !== victim))
  const dead = now < killedAt ? undefined : victim
  const phase = !dead ? 'before' : hasRecovered ? 'after' : 'killed'
  return `<!doctype html>
    <html lang="${locale}" style="--duration: ${duration}">
    <style>${STYLES}</style>
    <img src="data:image/png;base64,${screen.value.toString('base64')}" height="${CONSOLE.height}">
    <h1 class="${phase}">${texts[phase](victim)}</h1>
    <main>
      ${lanes.map(([plane, past]) => drawLane(plane, past, { now, dead, texts })).join('')}
      ${dead ? `<div class="kill" style="--at: ${killedAt}"><b>${texts.kill(dead)}</b></div>` : ''}
    </main>
    <footer><span>${texts.legend}</span><span>${texts.source}</span></footer>`
}
