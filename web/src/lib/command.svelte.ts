// The command that does the same as the current page, shown below it.

import { address, type Query } from '../api/client'
import { session } from '../api/session.svelte'
import { shell } from './format'
import { DEFAULT_NAMESPACE, router } from './router.svelte'

export interface Command {
  cli: string
  curl: string
}

class CommandLine {
  current = $state.raw<Command>({ cli: '', curl: '' })
}

export const commandLine = new CommandLine()

/** Command line with quoted arguments. A name that starts with `-` must not become an option. */
export function trine(command: string, names: string[] = [], options: string[] = []): string {
  const words = names.some((name) => name.startsWith('-')) ? [...options, '--', ...names] : [...names, ...options]
  return ['trine', command, ...words.map(shell)].join(' ')
}

/** Arguments for an option and its value. */
export const option = (name: string, value: string) => (value.startsWith('-') ? [`${name}=${value}`] : [name, value])

/** Options for the namespace of the page and for a group, unless they are the defaults. */
export function scope(group = 'DEFAULT_GROUP'): string[] {
  const namespace = router.namespace === DEFAULT_NAMESPACE ? [] : option('-n', router.namespace)
  return [...namespace, ...(group === 'DEFAULT_GROUP' ? [] : option('-g', group))]
}

export function curl(path: string, query: Query = {}, options = ''): string {
  const login = session.login ? ' -H "Authorization: Bearer $TOKEN"' : ''
  return `curl${options}${login} ${shell(address(path, query).href)}`
}

/** Sets the command while the calling component is shown. */
export function showCommand(command: () => Command) {
  $effect(() => {
    commandLine.current = command()
  })
}
