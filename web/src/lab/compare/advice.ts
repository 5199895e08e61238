export const QUESTIONS = ['keeps_all', 'writes_alone', 'fits'] as const

export type Answers = Partial<Record<(typeof QUESTIONS)[number], boolean>>
/** The id of a protocol, or the reason why there is none. */
export type Advice = 'raft' | 'distro' | 'gossip' | 'linearizable' | 'open' | 'impossible' | 'elsewhere'

export function adviceFor({ keeps_all, writes_alone, fits }: Answers): Advice {
  if (keeps_all && writes_alone) return 'impossible'
  if ([keeps_all, writes_alone, fits].includes(undefined)) return 'open'
  if (!keeps_all && !writes_alone) return 'gossip'
  if (keeps_all) return fits ? 'raft' : 'linearizable'
  return fits ? 'distro' : 'elsewhere'
}

/** The story that shows each protocol in a partition. */
export const STORIES: Partial<Record<Advice, string>> = {
  raft: 'bob-and-tom',
  distro: 'two-plus-one',
  gossip: 'three-plus-three',
  linearizable: 'linearizable-cache',
}
