import { history, redo, undo } from '@codemirror/commands'
import { type ChangeSpec, EditorState, type StateCommand } from '@codemirror/state'
import { expect, test } from 'vitest'
import { exactText, keepLineEnds, replaceText } from './line_ends'

const MIXED = 'a\r\nb\nc\rd\r\n'

const open = (text: string) => EditorState.create({ doc: text, extensions: [history(), keepLineEnds(text)] })
const edit = (state: EditorState, ...changes: ChangeSpec[]) => state.update({ changes }).state

function run(command: StateCommand, state: EditorState) {
  command({ state, dispatch: (transaction) => (state = transaction.state) })
  return state
}

test.each(['', 'a', '\n\n', 'a\r\nb', '\r\r\n\n', MIXED])('opening changes nothing: %j', (text) => {
  expect(exactText(open(text))).toBe(text)
  const other = open('x\ny')
  expect(exactText(other.update(replaceText(other, text)).state)).toBe(text)
})

test('an edit keeps the ends of other lines', () => {
  expect(exactText(edit(open(MIXED), { from: 2, to: 3, insert: 'B' }))).toBe('a\r\nB\nc\rd\r\n')
  expect(exactText(edit(open(MIXED), { from: 0, insert: 'x\n' }, { from: 4, to: 6 }))).toBe('x\r\na\r\nb\nd\r\n')
})

test('an emptied text remembers its usual line end', () => {
  const emptied = edit(open(MIXED), { from: 0, to: 8 })
  expect(exactText(edit(emptied, { from: 0, insert: 'x\ny' }))).toBe('x\r\ny')
})

test('undo and redo restore line ends', () => {
  const edited = edit(edit(open(MIXED), { from: 2, to: 4 }), { from: 2, to: 4 })
  const undone = run(undo, run(undo, edited))
  expect(exactText(undone)).toBe(MIXED)
  expect(exactText(run(redo, run(redo, undone)))).toBe('a\r\nd\r\n')
})
