// Processes, certificates and requests for the tests. Each test file runs in a process of its own.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

/** A loopback address that only this process uses. Ports can be fixed, as the redirect URL requires. */
export const HOST = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`
export const ADMIN_PASSWORD = 'local password'
// AppArmor lets slapd use /var/tmp, but not /tmp.
export const folder = mkdtempSync('/var/tmp/trine-identity-')

const children = []
export const stopAll = () => children.forEach((child) => child.kill(child.stopSignal ?? 'SIGKILL'))
process.on('SIGTERM', () => process.exit(1))
process.on('exit', () => {
  stopAll()
  rmSync(folder, { recursive: true, force: true })
})

export function write(name, content) {
  writeFileSync(join(folder, name), content, { mode: 0o600 })
  return join(folder, name)
}

export const run = (program, args, input) => execFileSync(program, args, { cwd: folder, input, stdio: 'pipe', timeout: 30_000 })

/** Starts a process, and collects its output in `out` and `err`. */
export function start(program, args, env = {}) {
  const child = spawn(program, args, { cwd: folder, env: { PATH: process.env.PATH, HOME: folder, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
  Object.assign(child, { out: '', err: '', ended: once(child, 'close') })
  child.stdout.on('data', (data) => (child.out += data))
  child.stderr.on('data', (data) => (child.err += data))
  children.push(child)
  return child
}

/** Waits until `probe` returns a truthy value, as long as the process runs. */
export async function waitFor(child, probe, timeoutMs = 30_000) {
  const deadline = Date.now() + timeoutMs
  let cause
  while (Date.now() < deadline && child.exitCode === null) {
    try {
      const value = await probe()
      if (value) return value
    } catch (error) {
      cause = error
    }
    await sleep(100)
  }
  throw new Error(`gave up on ${child.spawnfile}:\n${child.out}${child.err}`, { cause })
}

/** Creates ca.crt, and server.crt with server.key. */
export function createCertificates() {
  const create = (name, ...options) =>
    run('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', `/CN=${name}`, '-keyout', `${name}.key`, '-out', `${name}.crt`, ...options])
  create('ca')
  create('server', '-CA', 'ca.crt', '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE', '-addext', `subjectAltName=IP:${HOST},IP:127.0.0.1`)
}

/** A server on which the role `dev` may use the namespace `public`. */
export class Trine {
  static async start(port, settings = '') {
    const trine = new Trine()
    trine.url = `http://${HOST}:${port}`
    const files = ['--file', write(`${port}.toml`, settings), '--admin-password-file', write('admin.password', ADMIN_PASSWORD)]
    trine.process = start(process.env.TRINE_BIN, ['server', '--memory', '--listen-api', `${HOST}:${port}`, '--listen-peer', '', ...files])
    await waitFor(trine.process, async () => (await fetch(`${trine.url}/readyz`)).ok)
    trine.admin = await waitFor(trine.process, async () => (await trine.logIn('nacos', ADMIN_PASSWORD)).token)
    await trine.send('PUT', '/v1/roles/dev/users/nacos', trine.admin)
    await trine.send('PUT', '/v1/roles/dev/permissions?resource=public:*:*&action=rw', trine.admin)
    return trine
  }

  /** The fields of the response, and its status. */
  async send(method, path, token, body) {
    const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) }
    const response = await fetch(this.url + path, { method, headers, body: body && JSON.stringify(body) })
    return { ...(await response.json().catch(() => ({}))), status: response.status }
  }

  logIn = (username, password) => this.send('POST', '/v1/login', undefined, { username, password })

  /** Statuses of a request that the role `dev` allows, and of one that only administrators may send. */
  rights = (token) => Promise.all(['/v1/services', '/v1/users'].map(async (path) => (await this.send('GET', path, token)).status))

  /** Waits for the first probe of a provider, and returns its result. */
  async isUp(provider) {
    const series = new RegExp(`^trine_identity_provider_up{provider="${provider}"} (\\d)`, 'm')
    const metrics = async () => (await fetch(`${this.url}/metrics`, { headers: { authorization: `Bearer ${this.admin}` } })).text()
    const [, value] = await waitFor(this.process, async () => series.exec(await metrics()))
    return value === '1'
  }

  /** The server's output and its audit log. */
  logs = async () => this.process.out + this.process.err + JSON.stringify(await this.send('GET', '/v1/audit', this.admin))

  /** Waits for a line in the server's output. */
  logged = (pattern) => waitFor(this.process, () => pattern.test(this.process.out + this.process.err))

  startCli = (...args) => start(process.env.TRINE_BIN, [...args, '--server', this.url])

  async cli(...args) {
    const child = this.startCli(...args)
    const [code] = await child.ended
    if (code !== 0) throw new Error(`trine ${args.join(' ')}: ${child.err}`)
    return child.out
  }
}
