// Runs a real etcd cluster for tests. Its members listen on loopback, keep their data in a temporary directory, and are
// killed by pid.

import { type ChildProcess, spawn } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { reservePorts } from '../../../support/reservations.js'
import { findProgram } from './find-etcd-binaries.js'

const startTimeoutMs = 60_000
const statusTimeoutMs = 1_000
const pollMs = 20

const isStopped = ({ pid }: ChildProcess): boolean =>
  readdirSync(`/proc/${pid}/task`).every(task =>
    readFileSync(`/proc/${pid}/task/${task}/stat`, 'utf8').includes(') T ')
  )

/**
 * Returns the etcd binary that `KABUKI_TEST_ETCD` names, or else an available one. If there is none, returns the
 * reason.
 */
export function findEtcd(): { readonly etcd: string } | { readonly missing: string } {
  const found = process.env.KABUKI_TEST_ETCD ? { path: process.env.KABUKI_TEST_ETCD } : findProgram('etcd')
  return 'path' in found ? { etcd: found.path } : found
}

export interface EtcdTls {
  readonly caFile: string
  readonly certFile: string
  readonly keyFile: string
}

interface Member {
  readonly name: string
  readonly url: string
  readonly args: readonly string[]
  process: ChildProcess
  output: string
}

// Kill all members at exit, so that a failing test leaves none running.
const allMembers: Member[] = []
process.once('exit', () => {
  for (const member of allMembers) member.process.kill('SIGKILL')
})

export class RealEtcd {
  readonly #etcd: string
  readonly #directory: string
  readonly #members: Member[]

  private constructor(etcd: string, directory: string, members: Member[]) {
    this.#etcd = etcd
    this.#directory = directory
    this.#members = members
  }

  /** With `tls`, clients must present a certificate from that CA. Traffic between members is not encrypted. */
  static async start(etcd: string, count: number, tls?: EtcdTls): Promise<RealEtcd> {
    const directory = mkdtempSync(path.join(tmpdir(), 'kabuki-etcd-'))
    const firstPort = await reservePorts(2 * count)
    const names = Array.from({ length: count }, (_, at) => `m${at}`)
    const peer = (at: number): string => `http://127.0.0.1:${firstPort + count + at}`
    const members = names.map((name, at): Member => {
      const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${firstPort + at}`
      const args = [
        ...['--name', name, '--data-dir', path.join(directory, name), '--log-level', 'error', '--logger', 'zap'],
        ...['--listen-client-urls', url, '--advertise-client-urls', url],
        ...['--listen-peer-urls', peer(at), '--initial-advertise-peer-urls', peer(at)],
        ...['--initial-cluster', names.map((other, index) => `${other}=${peer(index)}`).join(',')],
        ...(tls === undefined
          ? []
          : [
              '--cert-file',
              tls.certFile,
              '--key-file',
              tls.keyFile,
              '--trusted-ca-file',
              tls.caFile,
              '--client-cert-auth'
            ])
      ]
      return { name, url, args, process: undefined as unknown as ChildProcess, output: '' }
    })
    const started = new RealEtcd(etcd, directory, members)
    for (const member of members) started.#run(member)
    allMembers.push(...members)
    return started
  }

  get urls(): string[] {
    return this.#members.map(({ url }) => url)
  }

  /** Returns the URL of the leader. This works only without TLS. */
  async leader(): Promise<string> {
    let found: string | undefined
    await this.until('a leader is elected', async () => {
      for (const { url, process } of this.#members) {
        if (process.exitCode !== null || process.signalCode !== null) continue
        const status = await this.#status(url)
        if (status?.leader !== undefined && status.header.member_id === status.leader) found = url
      }
      return found !== undefined
    })
    return found as string
  }

  /** Enables authentication. This works only without TLS. */
  async enableAuth(): Promise<void> {
    const url = await this.leader()
    const user = { name: 'root', password: 'secret' }
    for (const [path, body] of [
      ['user/add', user],
      ['role/add', { name: 'root' }],
      ['user/grant', { user: 'root', role: 'root' }],
      ['enable', {}]
    ] as const) {
      const response = await fetch(`${url}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) })
      if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
    }
  }

  /** Waits until all members follow the same leader. This works only without TLS. */
  waitUntilHealthy(): Promise<void> {
    return this.until('all members follow the same leader', async () => {
      const leaders = await Promise.all(this.#members.map(async ({ url }) => (await this.#status(url))?.leader))
      return leaders[0] !== undefined && leaders.every(leader => leader === leaders[0] && leader !== '0')
    })
  }

  async #status(
    url: string
  ): Promise<{ readonly header: { readonly member_id: string }; readonly leader?: string } | undefined> {
    try {
      const signal = AbortSignal.timeout(statusTimeoutMs)
      const response = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}', signal })
      return (await response.json()) as { header: { member_id: string }; leader?: string }
    } catch {
      return undefined
    }
  }

  /** Kills a member's process with SIGKILL, and waits until it has exited. */
  async kill(url: string): Promise<void> {
    const { process } = this.#memberAt(url)
    const exited = new Promise(resolve => process.once('exit', resolve))
    process.kill('SIGKILL')
    await exited
  }

  restart(url: string): void {
    this.#run(this.#memberAt(url))
  }

  /**
   * Stops a member briefly to copy its files. Returns a function that restores that copy. This works only without TLS.
   */
  async backUp(url: string): Promise<() => Promise<void>> {
    const files = path.join(this.#directory, this.#memberAt(url).name)
    const whileStopped = async (work: () => void): Promise<void> => {
      await this.kill(url)
      work()
      this.restart(url)
      await this.leader()
    }
    await whileStopped(() => cpSync(files, `${files}.copy`, { recursive: true }))
    return () =>
      whileStopped(() => {
        rmSync(files, { recursive: true })
        renameSync(`${files}.copy`, files)
      })
  }

  /** Pauses or resumes a member's process. On a busy machine, its threads run on for a while after the signal. */
  async pause(url: string, paused: boolean): Promise<void> {
    const member = this.#memberAt(url).process
    member.kill(paused ? 'SIGSTOP' : 'SIGCONT')
    if (paused && process.platform === 'linux')
      await this.until('the member has stopped', async () => isStopped(member))
  }

  async stop(): Promise<void> {
    for (const { url, process } of this.#members)
      if (process.exitCode === null && process.signalCode === null) await this.kill(url)
    rmSync(this.#directory, { recursive: true, force: true })
  }

  #memberAt(url: string): Member {
    const member = this.#members.find(member => member.url === url)
    if (member === undefined) throw new Error(`no member at ${url}`)
    return member
  }

  #run(member: Member): void {
    // Do not inherit any ETCD_* variables from this machine.
    const env = { PATH: process.env.PATH, HOME: this.#directory }
    member.process = spawn(this.#etcd, member.args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [member.process.stdout, member.process.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        member.output = (member.output + text).slice(-20_000)
      })
    }
  }

  /** Waits until the condition holds. The timeout error includes the members' output. */
  async until(description: string, condition: () => Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + startTimeoutMs
    while (!(await condition())) {
      if (performance.now() > untilMs)
        throw new Error(`in vain: ${description}\n${this.#members.map(({ output }) => output).join('\n')}`)
      await sleep(pollMs)
    }
  }
}
