// The actions that a selection offers. Each is a line of a story.

import { isCut, type NodeState, type Recording, type State } from '../recording'
import type { Link, Message } from '../trace'
import { ACTION_DELAY, rounded } from './session'
import type { TextKey } from './texts'
import { isInFlight } from './time'

export type Selection = { node: string } | { link: Link } | { message: string }
export type Choice = [text: TextKey, line: string]

function requestsOf({ trace }: Recording, id: string): Choice[] {
  if (trace.protocol === 'gossip') return [['do.announce', `announce ${id}`]]
  if (trace.panel !== 'logs')
    return [
      ['do.write', `write ${id}`],
      ['do.read', `read ${id}`],
    ]
  return [
    ['do.write', `write ${id}`],
    ['do.read', `read ${id} consistency=linearizable`],
    ['do.read_stale', `read ${id} consistency=stale`],
  ]
}

/** In a cache, the timer is a lease. */
export const canTimeOut = ({ trace }: Recording, { process, timer }: NodeState) =>
  trace.panel === 'logs' && process === 'up' && timer !== undefined

export function nodeChoices(recording: Recording, node: NodeState): Choice[] {
  const { id, process } = node
  if (process === 'stopped') return [['do.start', `start ${id}`]]
  const choices: Choice[] = [
    ['do.kill', `kill ${id}`],
    ['do.power_off', `power-off ${id}`],
    ['do.isolate', `split ${id}`],
  ]
  if (process === 'paused') return choices
  const timeout: Choice[] = canTimeOut(recording, node) ? [['do.timeout', `timeout ${id}`]] : []
  return [...requestsOf(recording, id), ...choices, ['do.pause', `pause ${id} 3s`], ...timeout]
}

export function linkChoices(state: State, [a, b]: Link): Choice[] {
  if (isCut(state, a, b)) return [['do.mend', `heal ${a} ${b}`]]
  return [
    ['do.cut', `cut ${a} ${b}`],
    ['do.cut_forth', `cut ${a} -> ${b}`],
    ['do.cut_back', `cut ${b} -> ${a}`],
  ]
}

/** The step `drop` names a message by its position among the like ones in flight. */
export function messageChoices(messages: Message[], message: Message, now: number): Choice[] {
  const { from, to, type } = message
  const travels = (other: Message) => isInFlight(other, now) && other.end > rounded(now + ACTION_DELAY)
  const position =
    messages
      .filter(
        (other) => other.from === from && other.to === to && other.type === type && !other.reliable && travels(other),
      )
      .indexOf(message) + 1
  return position === 0 ? [] : [['do.drop', `drop ${from} ${to} ${type}${position > 1 ? ` ${position}` : ''}`]]
}

/** Identifies a message across replays. */
export const messageKey = ({ at, end, from, to, type, fields }: Message) => [at, end, from, to, type, fields].join()
