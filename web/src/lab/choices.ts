// Free play. A click only writes a line of the story.

import { isCut, type State } from './recording'
import type { TextKey } from './text'

export type Choice = [text: TextKey, line: string]

export const linkLine = (state: State, a: string, b: string) => `${isCut(state, a, b) ? 'heal' : 'cut'} ${a} ${b}`

/** The actions on a node, or on the link between two. `write` is the story's line for a write at `{node}`. */
export function choicesOf(state: State, [a, b]: string[], write?: string): Choice[] {
  const heal: Choice[] = state.cut.length > 0 ? [['play.heal', 'heal']] : []
  if (b && isCut(state, a, b)) return [['play.mend', linkLine(state, a, b)], ...heal]
  if (b)
    return [
      ['play.cut', linkLine(state, a, b)],
      ['play.one_way', `cut ${a} -> ${b}`],
      ['play.one_way', `cut ${b} -> ${a}`],
      ...heal,
    ]
  if (state.nodes.find(({ id }) => id === a)!.process === 'stopped') return [['play.start', `start ${a}`], ...heal]
  const writes: Choice[] = write ? [['play.write', write.replaceAll('{node}', a)]] : []
  return [
    ...writes,
    ['play.stop', `stop ${a}`],
    ['play.kill', `kill ${a}`],
    ['play.power_off', `power-off ${a}`],
    ['play.pause', `pause ${a} 3s`],
    ['play.isolate', `split ${a}`],
    ...heal,
  ]
}
