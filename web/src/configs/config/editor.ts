// The editor of configs. It is a module of its own, which is loaded with the first config.

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json } from '@codemirror/lang-json'
import { xml } from '@codemirror/lang-xml'
import { yaml } from '@codemirror/lang-yaml'
import {
  HighlightStyle,
  StreamLanguage,
  bracketMatching,
  indentOnInput,
  syntaxHighlighting,
  syntaxTree,
} from '@codemirror/language'
import { properties } from '@codemirror/legacy-modes/mode/properties'
import { toml } from '@codemirror/legacy-modes/mode/toml'
import { type Diagnostic, linter } from '@codemirror/lint'
import { highlightSelectionMatches, search, searchKeymap } from '@codemirror/search'
import { EditorState, type Extension, Transaction } from '@codemirror/state'
import {
  EditorView,
  drawSelection,
  highlightActiveLine,
  highlightSpecialChars,
  keymap,
  lineNumbers,
} from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { INVISIBLE, nameOfInvisible } from '../../lib/invisible'
import { exactText, keepLineEnds, replaceText } from './line_ends'

const ERRORS_MAX = 20

const languages: Record<string, () => Extension> = {
  yaml: () => [yaml(), syntaxErrors],
  json: () => [json(), syntaxErrors],
  xml: () => xml(),
  html: () => xml(),
  properties: () => StreamLanguage.define(properties),
  toml: () => StreamLanguage.define(toml),
}

const syntaxErrors = linter(({ state }) => {
  const errors: Diagnostic[] = []
  syntaxTree(state).iterate({
    enter: ({ type, from, to }) => {
      if (type.isError && errors.length < ERRORS_MAX)
        errors.push({ from, to, severity: 'error', message: 'Syntax error' })
    },
  })
  return errors
})

const colours = HighlightStyle.define([
  {
    tag: [tags.propertyName, tags.definition(tags.propertyName), tags.tagName, tags.heading],
    fontWeight: '500',
    color: 'var(--ink)',
  },
  {
    tag: [tags.string, tags.number, tags.bool, tags.null, tags.atom, tags.quote, tags.content, tags.attributeValue],
    color: 'var(--value)',
  },
  { tag: [tags.comment, tags.meta], color: 'var(--ink-3)' },
])

const theme = EditorView.theme({
  '&': { height: '100%', color: 'var(--ink)', backgroundColor: 'var(--sheet)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: '400 13px/21px var(--mono)', overflow: 'auto' },
  '.cm-content': { padding: '12px 0', caretColor: 'var(--ink)' },
  '.cm-cursor': { borderLeftColor: 'var(--ink)' },
  '.cm-gutters': { backgroundColor: 'var(--sheet)', color: 'var(--ink-3)', border: 'none', paddingLeft: '8px' },
  '.cm-activeLine': { backgroundColor: 'var(--hover)' },
  '.cm-selectionBackground, &.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground': {
    background: 'var(--pick)',
  },
  '.cm-invisible': { padding: '0 3px', borderRadius: '3px', background: 'var(--warn-wash)', color: 'var(--warn)' },
  '.cm-panels': { backgroundColor: 'var(--paper)', color: 'var(--ink)', font: 'var(--t-row)' },
  '.cm-textfield, .cm-button': {
    background: 'var(--sheet)',
    color: 'var(--ink)',
    border: '1px solid var(--edge)',
    borderRadius: '4px',
  },
})

/** Replaces selected text itself. The browser would do it with an inline style, which the content security policy refuses. */
const replaceSelection = EditorView.domEventHandlers({
  beforeinput: (event, view) => {
    if (event.inputType !== 'insertText' || event.data === null || view.state.selection.main.empty) return false
    event.preventDefault()
    view.dispatch({ ...view.state.replaceSelection(event.data), scrollIntoView: true, userEvent: 'input.type' })
    return true
  },
})

const markInvisible = highlightSpecialChars({
  addSpecialChars: INVISIBLE,
  render: (code) => {
    const mark = document.createElement('span')
    mark.className = 'cm-invisible'
    mark.textContent = nameOfInvisible(String.fromCodePoint(code))
    return mark
  },
})

export interface TextEditor {
  /** Shows another text, without reporting a change. */
  show(text: string): void
  destroy(): void
}

export interface EditorOptions {
  text: string
  type: string
  label: string
  isReadOnly: boolean
  change: (text: string) => void
  save: () => void
}

/** Creates the editor in a shadow root, because the content security policy refuses its styles in the page itself. */
export function createEditor(
  host: HTMLElement,
  { text, type, label, isReadOnly, change, save }: EditorOptions,
): TextEditor {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' })
  const extensions = [
    lineNumbers(),
    history(),
    drawSelection(),
    indentOnInput(),
    bracketMatching(),
    highlightActiveLine(),
    highlightSelectionMatches(),
    search(),
    keymap.of([{ key: 'Mod-s', run: () => (save(), true) }, ...defaultKeymap, ...historyKeymap, ...searchKeymap]),
    syntaxHighlighting(colours),
    theme,
    replaceSelection,
    markInvisible,
    keepLineEnds(text),
    EditorView.lineWrapping,
    languages[type]?.() ?? [],
    EditorState.readOnly.of(isReadOnly),
    EditorView.editable.of(!isReadOnly),
    EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
    EditorView.updateListener.of(({ transactions, state }) => {
      if (transactions.some((it) => it.docChanged && !it.annotation(Transaction.remote))) change(exactText(state))
    }),
  ]
  const view = new EditorView({ state: EditorState.create({ doc: text, extensions }), parent: root, root })
  return {
    show(text) {
      if (text === exactText(view.state)) return
      view.dispatch({ ...replaceText(view.state, text), annotations: Transaction.remote.of(true) })
    },
    destroy: () => view.destroy(),
  }
}
