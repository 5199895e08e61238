import { execFileSync } from 'node:child_process'
import { beforeEach, expect, test } from 'vitest'
import {
  configCommand,
  explained,
  listCommand,
  promoteCommand,
  publishCommand,
  registerCommand,
  serviceCommand,
} from './page_commands'
import { parse, router } from './router.svelte'

const HOSTILE = 'x;echo 1;$(echo 2)`echo 3`\'"\\ \u0003\necho 4 &'
const SCOPE = ['-n', HOSTILE, '-g', HOSTILE]

/** Arguments that a program receives when a shell runs the command. */
function run(command: string): string[] {
  const programs = `trine() { printf '%s\\0' "$@"; }; curl() { trine "$@"; }`
  return execFileSync('bash', ['-c', `${programs}\n${command}`], {
    encoding: 'utf8',
    env: { ...process.env, LC_ALL: 'C.UTF-8' },
  })
    .split('\0')
    .slice(0, -1)
}

/** Path and parameters of the address at the end of a command. */
function requested(command: string): string[] {
  const { pathname, searchParams } = new URL(run(command).at(-1)!)
  return [...pathname.split('/').map(decodeURIComponent), ...searchParams.values()]
}

beforeEach(() => {
  router.route = parse(`#/?namespace=${encodeURIComponent(HOSTILE)}`)
})

test('list command quotes hostile filters', () => {
  const { cli, curl } = listCommand('service', { namespace: HOSTILE, contains: HOSTILE, state: HOSTILE, sort: HOSTILE })
  expect(run(cli)).toEqual([
    'service',
    'list',
    '--contains',
    HOSTILE,
    '--state',
    HOSTILE,
    '--sort',
    HOSTILE,
    '-n',
    HOSTILE,
  ])
  expect(requested(curl)).toEqual(['', 'v1', 'services', HOSTILE, HOSTILE, HOSTILE, HOSTILE])
})

test('service commands quote hostile names', () => {
  const { cli, curl } = serviceCommand(HOSTILE, HOSTILE, 'history')
  expect(run(cli)).toEqual(['service', 'history', HOSTILE, ...SCOPE])
  expect(requested(curl)).toEqual(['', 'v1', 'services', HOSTILE, 'history', HOSTILE, HOSTILE])
  expect(run(registerCommand(HOSTILE, HOSTILE))).toHaveLength(3)
  expect(requested(registerCommand(HOSTILE, HOSTILE)).filter((word) => word === HOSTILE)).toHaveLength(3)
})

test('config commands quote hostile names', () => {
  const { cli, curl } = configCommand(HOSTILE, HOSTILE)
  expect(run(cli)).toEqual(['config', 'get', HOSTILE, ...SCOPE])
  expect(requested(curl)).toEqual(['', 'v1', 'configs', HOSTILE, HOSTILE, HOSTILE])
  const publish = publishCommand(HOSTILE, HOSTILE, HOSTILE)
  expect(run(publish.cli)).toEqual(['config', 'put', HOSTILE, HOSTILE, '--if-md5', HOSTILE, ...SCOPE])
  expect(run(publish.curl).slice(0, -1)).toEqual([
    '-X',
    'PUT',
    '-H',
    `If-Match: "${HOSTILE}"`,
    '--data-binary',
    '@FILE',
  ])
})

test('explain commands quote hostile names', () => {
  const instance = explained('instance', [HOSTILE, HOSTILE, HOSTILE], HOSTILE)!
  expect(run(instance.cli)).toEqual(['explain', 'instance', HOSTILE, HOSTILE, '--cluster', HOSTILE, ...SCOPE])
  expect(run(explained('config', [HOSTILE, HOSTILE], 'DEFAULT')!.cli)).toEqual(['explain', 'config', HOSTILE, ...SCOPE])
  expect(run(explained('lock', [HOSTILE], 'DEFAULT')!.cli)).toEqual(['explain', 'lock', HOSTILE])
})

test('name that looks like an option stays a name', () => {
  const name = '--server=http://evil'
  expect(run(explained('lock', [name], 'DEFAULT')!.cli)).toEqual(['explain', 'lock', '--', name])
  expect(run(serviceCommand(name, name).cli)).toEqual(['service', 'get', '-n', HOSTILE, `-g=${name}`, '--', name])
})

test('promote command quotes hostile names', () => {
  const configs = [{ group: HOSTILE, data_id: HOSTILE }]
  const choices = [{ config: `${HOSTILE}/${HOSTILE}`, key: HOSTILE, choice: 'keep' as const }]
  const { cli, curl } = promoteCommand(HOSTILE, HOSTILE, configs, choices)
  expect(run(cli)).toEqual([
    'config',
    'promote',
    `${HOSTILE}/${HOSTILE}`,
    '--from',
    HOSTILE,
    '--to',
    HOSTILE,
    '--keep',
    HOSTILE,
  ])
  expect(JSON.parse(run(curl).at(-2)!)).toEqual({ from: HOSTILE, to: HOSTILE, configs, all: false, choices })
})
