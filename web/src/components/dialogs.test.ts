import { readdirSync, readFileSync } from 'node:fs'
import { type AST, parse } from 'svelte/compiler'
import { expect, test } from 'vitest'

/** These are dialogs as a whole. They choose between two forms, and their state ends with them. */
const WHOLE_DIALOGS = ['NamespaceProtection.svelte']

/** Variables of fields that outlive their dialog, because they are declared outside the `{#if}` that shows it. */
function lastingFields(source: string): string[] {
  const found: string[] = []
  const firstName = (node: object) => {
    const { start, end } = node as AST.BaseNode
    return /\w+/.exec(source.slice(start, end))![0]
  }
  /** `fresh` has the variables that are new for each opening. It is absent outside of any `{#if}`. */
  function visit(value: unknown, isInDialog: boolean, fresh?: string[]) {
    if (typeof value !== 'object' || value === null) return
    const node = value as AST.TemplateNode
    if (node.type === 'IfBlock' && !isInDialog) {
      const tags = node.consequent.nodes.filter((child) => child.type === 'DeclarationTag')
      fresh = [firstName(node.test), ...tags.map((tag) => firstName(tag.declaration.declarations[0].id))]
    }
    if (node.type === 'BindDirective' && isInDialog && fresh && !fresh.includes(firstName(node.expression)))
      found.push(firstName(node.expression))
    const isDialog = node.type === 'Component' && node.name.endsWith('Dialog')
    for (const child of Object.values(node)) visit(child, isInDialog || isDialog, fresh)
  }
  visit(parse(source, { modern: true }).fragment, false)
  return found
}

test('field that outlives its dialog is found', () => {
  const dialog = '<Dialog><input bind:value={password} /></Dialog>'
  expect(lastingFields(`{#if isOpen}${dialog}{/if}`)).toEqual(['password'])
  expect(lastingFields(`{#if isOpen}{let password = $state('')}${dialog}{/if}`)).toEqual([])
})

test('no dialog opens with what was typed last time', () => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.svelte') && !WHOLE_DIALOGS.some((name) => file.endsWith(name)),
  )
  const lasting = (file: string) => lastingFields(readFileSync(`src/${file}`, 'utf8')).map((name) => `${file}: ${name}`)
  expect(files.flatMap(lasting)).toEqual([])
}, 60_000)
