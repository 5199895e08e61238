// Three real server processes that require a login, with the data of a team, and applications that use them.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { address, createNetworks, inside, removeNetworks } from './network'
import { createTeam } from './team'

export const BINARY = process.env.TRINE_BIN ?? join(process.env.CARGO_TARGET_DIR ?? '../target', 'debug/trine')
/** Has the SDK for `application.py`. */
const PYTHON = '../tests/conformance/python/.venv/bin/python'
const NODES = 3
export const PASSWORD = 'Pa55-of-this-test-only'

interface Registration {
  namespace?: string
  group?: string
  /** Name of the service. */
  name: string
  address?: string
}

export class Cluster {
  #token = ''
  #directory = mkdtempSync(join(tmpdir(), 'trine-console-'))
  #processes: ChildProcess[] = []

  /** With `single`, the first node runs the cache. */
  static async start(
    cache: 'single' | 'auto' = 'single',
    { withTeam = true, cacheOptions = [] as string[] } = {},
  ): Promise<Cluster> {
    const cluster = new Cluster()
    createNetworks(NODES)
    cluster.#write('password', PASSWORD)
    cluster.#write('secret', 'a secret of this test, long enough')
    cluster.#write('signing-key', `whsec_${'A'.repeat(32)}`)
    // Nothing listens there, so a change in the namespace `announced` makes the webhook fail.
    cluster.#write(
      'trine.toml',
      `[webhooks.chat]\nurl = 'http://127.0.0.1:9'\nsecret_file = '${cluster.#path('signing-key')}'\nnamespaces = ['announced']`,
    )
    await Promise.all(Array.from({ length: NODES }, (_, node) => cluster.#startNode(node, cache, cacheOptions)))
    const login = await cluster.call('POST', 'v1/login', { username: 'nacos', password: PASSWORD })
    cluster.#token = login.token
    if (withTeam) await createTeam(cluster)
    return cluster
  }

  #path = (name: string) => join(this.#directory, name)
  #write = (name: string, content: string) => writeFileSync(this.#path(name), content, { mode: 0o600 })

  /** Starts a program in the network of a node. Returns the lines that it prints. */
  #run(node: number, command: string[]) {
    const [program, ...options] = [...inside(node), ...command]
    const env = { ...process.env, PASSWORD, SCRATCH: this.#directory }
    const child = spawn(program, options, {
      env,
      stdio: ['ignore', 'pipe', process.env.VERBOSE ? 'inherit' : 'ignore'],
    })
    this.#processes.push(child)
    return createInterface({ input: child.stdout! })
  }

  #startNode(node: number, mode: string, cacheOptions: string[]) {
    const cache = node === 0 || mode === 'auto' ? ['--cache-cluster', mode, ...cacheOptions] : []
    const files = ['--admin-password-file', this.#path('password')]
    return this.#startServer(node, `n${node + 1}`, ['--expect', `${NODES}`, ...files, ...cache])
  }

  /** Starts a further cache beside two nodes, in processes that never vote. Their names are `NAME-1` and `NAME-2`. */
  async addCache(name: string, options: string[] = []) {
    const ports = ['--listen-api=[::]:8858', '--listen-peer=[::]:7858', '--listen-redis=[::]:6389']
    const cache = ['--cache-cluster=single', '--cache-replicas=1', `--cache-name=${name}`, ...options]
    await Promise.all(
      [1, 2].map((node) => this.#startServer(node, `${name}-${node}`, ['--voter=false', ...ports, ...cache])),
    )
  }

  async #startServer(node: number, name: string, options: string[]) {
    const founders = Array.from({ length: NODES }, (_, node) => ['--join', address(node)]).flat()
    const files = ['--file', this.#path('trine.toml'), '--cluster-secret-file', this.#path('secret')]
    const common = ['--name', name, '--memory', '--preserve-hold-time', '30s', ...founders, ...files]
    const lines = this.#run(node, [BINARY, 'server', ...common, ...options])
    await new Promise<void>((resolve, reject) => {
      lines.on('line', (line) => line.trim().startsWith('ready') && resolve())
      lines.on('close', () => reject(new Error(`${BINARY} did not start`)))
    })
  }

  get url() {
    return `http://${address(0)}:8848/`
  }

  /** Sends a request to the first node. Text is sent as it is, everything else as JSON. */
  async call(method: string, path: string, body?: unknown, token = this.#token) {
    const headers = token ? { authorization: `Bearer ${token}` } : undefined
    const response = await fetch(this.url + path, {
      method,
      headers,
      body: typeof body === 'string' ? body : JSON.stringify(body),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`)
    return text.startsWith('{') ? JSON.parse(text) : text
  }

  /** Runs a command of Redis at the store that has its key. Returns the first line of the reply. */
  async redis(command: string, [host, port] = [address(0), '6379']): Promise<string> {
    const socket = connect(Number(port), host)
    socket.write(`auth nacos ${PASSWORD}\r\n${command}\r\n`)
    const lines = createInterface({ input: socket })[Symbol.asyncIterator]()
    await lines.next()
    const reply: string = (await lines.next()).value
    socket.destroy()
    return reply.startsWith('-MOVED') ? this.redis(command, reply.split(' ')[2].split(':') as [string, string]) : reply
  }

  /** Runs commands whose replies have one line, on one connection to the first node. Fails if one of them does. */
  async redisAll(commands: string[]): Promise<string[]> {
    const socket = connect(6379, address(0))
    socket.write([`auth nacos ${PASSWORD}`, ...commands, ''].join('\r\n'))
    const replies: string[] = []
    for await (const line of createInterface({ input: socket })) if (replies.push(line) > commands.length) break
    socket.destroy()
    const error = replies.find((reply) => reply.startsWith('-'))
    if (error) throw new Error(error)
    return replies.slice(1)
  }

  /** Registers a persistent instance. */
  register({ namespace = 'public', group = 'DEFAULT_GROUP', name, address }: Registration) {
    const [ip, port] = address!.split(':')
    const service = { namespaceId: namespace, groupName: group, serviceName: name }
    const query = new URLSearchParams({ ...service, ip, port, ephemeral: 'false' })
    return this.call('POST', `nacos/v1/ns/instance?${query}`)
  }

  /**
   * Starts an application beside a node, and connects it to this node alone. It registers its address, if it has one, and
   * subscribes to the service. Returns a function for the newest list that it has received.
   */
  async runApplication(
    node: number,
    { namespace = 'public', group = 'DEFAULT_GROUP', name, address: own }: Registration,
    receiveConfig?: (content: string) => void,
  ): Promise<() => string[]> {
    const options = [`${address(node)}:8848`, namespace, group, name, ...(own ? [own] : [])]
    const lines = this.#run(node, [PYTHON, 'test/application.py', ...options])
    let newest: string[] = []
    await new Promise<void>((resolve, reject) => {
      lines.on('line', (line) => {
        const received = JSON.parse(line)
        if (!Array.isArray(received)) return receiveConfig?.(received)
        newest = received
        resolve()
      })
      lines.on('close', () => reject(new Error('the application ended')))
    })
    return () => newest
  }

  stop() {
    for (const process of this.#processes) process.kill('SIGKILL')
    removeNetworks(NODES)
    rmSync(this.#directory, { recursive: true })
  }
}
