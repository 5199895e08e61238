// CodeMirror stores lines without their ends. This remembers the end of each line, so that an edit changes no other.

import { invertedEffects } from '@codemirror/commands'
import { type EditorState, StateEffect, StateField, type Transaction, type TransactionSpec } from '@codemirror/state'

interface LineEnds {
  /** One for each line except the last. */
  each: string[]
  /** The most frequent one, which new lines get. */
  usual: string
}

function lineEndsOf(text: string): LineEnds {
  const each: string[] = text.match(/\r\n?|\n/g) ?? []
  const count = (end: string) => each.filter((other) => other === end).length
  const [usual] = ['\n', '\r\n', '\r'].sort((a, b) => count(b) - count(a))
  return { each, usual }
}

function afterEdit({ each, usual }: LineEnds, { changes, startState, newDoc }: Transaction): LineEnds {
  changes.iterChanges((from, to, newFrom, _, inserted) => {
    const removed = startState.doc.lineAt(to).number - startState.doc.lineAt(from).number
    const added = inserted.lines - 1
    if (removed === added) return
    const first = newDoc.lineAt(newFrom).number - 1
    each = each.slice(0, first).concat(Array(added).fill(usual), each.slice(first + removed))
  })
  return { each, usual }
}

const setLineEnds = StateEffect.define<LineEnds>()

const lineEnds = StateField.define<LineEnds>({
  create: () => lineEndsOf(''),
  // An undo of several edits has an effect for each, and the last is the oldest.
  update: (ends, edit) => edit.effects.findLast((effect) => effect.is(setLineEnds))?.value ?? afterEdit(ends, edit),
})

/** The extension for an editor that starts with this text. */
export const keepLineEnds = (text: string) => [
  lineEnds.init(() => lineEndsOf(text)),
  invertedEffects.of(({ docChanged, startState }) => (docChanged ? [setLineEnds.of(startState.field(lineEnds))] : [])),
]

/** The editor's text with its original line ends. */
export function exactText(state: EditorState): string {
  const { each } = state.field(lineEnds)
  return Array.from(state.doc.iterLines(), (line, at) => line + (each[at] ?? '')).join('')
}

/** Replaces the whole text, including its line ends. */
export const replaceText = (state: EditorState, text: string): TransactionSpec => ({
  changes: { from: 0, to: state.doc.length, insert: text },
  effects: setLineEnds.of(lineEndsOf(text)),
})
