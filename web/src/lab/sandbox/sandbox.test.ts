import { expect, test } from 'vitest'
import type { Message } from '../trace'
import { messageChoices } from './actions'
import { readSession, type Session, sessionQuery, withAction } from './session'
import { texts } from './texts'

const session: Session = {
  protocol: 'zab',
  nodes: 3,
  seed: 7,
  actions: [
    { at: 0, line: 'cut n1 -> n2' },
    { at: 12.345, line: 'read n1 consistency=auto(2s,50ms)' },
  ],
}

test('the address holds the whole session', () => {
  expect(readSession(new URLSearchParams(String(new URLSearchParams(sessionQuery(session)))))).toEqual(session)
  expect(readSession(new URLSearchParams('protocol=constructor&size=1e9'))).toEqual({
    protocol: 'raft',
    nodes: 5,
    seed: 1,
    actions: [],
  })
})

test('an action in the past replaces the later ones', () => {
  expect(withAction(session, { at: 5, line: 'heal' }).actions.map(({ at }) => at)).toEqual([0, 5])
})

test('a drop counts only the like messages that still travel', () => {
  const last: Message = { kind: 'message', at: 0, end: 20, from: 'n1', to: 'n2', type: 'Ack', fate: 'arrived' }
  const others = [{ end: 10.01 }, { dropped: 3 }, { reliable: true }, { to: 'n3' }, {}].map((change) => ({
    ...last,
    ...change,
  }))
  expect(messageChoices([...others, last], last, 10)).toEqual([['do.drop', 'drop n1 n2 Ack 2']])
  expect(messageChoices([last], last, 20)).toEqual([])
})

test('both languages of a text have the same values', () => {
  const values = (text: string) => text.match(/\{\w+\}/g)?.sort()
  for (const [key, [english, chinese]] of Object.entries(texts)) expect(values(chinese), key).toEqual(values(english))
})
