// Runs the `kabuki` command in its own process, and drives it with the real kubectl, as a user would.

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import type { ClusterStatus } from '../../lib/kubernetes/health/index.js'
import { skipUnlessSignals } from '../support/prerequisites.js'
import { portStart } from './host-ports.js'

export const command = fileURLToPath(new URL('../../bundle/kabuki.js', import.meta.url))

export { portStart }

export interface Output {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export interface UpOptions {
  readonly args?: readonly string[]
  /** Runs the cluster as another user, which requires root. */
  readonly uid?: number
  readonly dataDir?: string
  readonly port?: number
  readonly env?: Readonly<Record<string, string>>
}

// Preloaded modules are slow to load, and not readable by every user.
delete process.env.NODE_OPTIONS

/** Creates a folder that is removed when this process exits. */
function temporaryFolder(prefix: string): string {
  const folder = mkdtempSync(path.join(tmpdir(), prefix))
  temporaryFolders.push(folder)
  return folder
}
const temporaryFolders: string[] = []
const caches = temporaryFolder('kabuki-kubectl-')

/**
 * The environment for one cluster's kubectl. A shared discovery cache could hold the kinds of an earlier cluster on the
 * same port.
 */
export const kubectlEnv = (dataDir: string): Record<string, string> => ({
  KUBECACHEDIR: path.join(caches, dataDir.replace(':', '')),
  GOGC: 'off' // kubectl is short-lived, and garbage collection would take a third of its CPU time.
})

const running = new Set<ChildProcess>()
const killAll = (): void => {
  for (const child of running) child.kill('SIGKILL')
}
process.once('exit', () => {
  killAll()
  for (const folder of temporaryFolders) {
    try {
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
    } catch (error) {
      // Rootless containers can leave files that belong to subordinate IDs.
      console.error(`The test could not remove ${folder}: ${error}`)
    }
  }
})
// The test runner sends SIGALRM to a test that times out.
for (const signal of ['SIGALRM', 'SIGHUP', 'SIGTERM'] as const)
  process.once(signal, () => {
    killAll()
    process.kill(process.pid, signal)
  })

const verbOf = ([first = '', , third = '']: readonly string[]): string => (first === '-n' ? third : first)

export class TestCluster {
  readonly dataDir: string
  readonly startMs: number
  readonly process: ChildProcess
  readonly #output: string[]

  private constructor(dataDir: string, process: ChildProcess, output: string[], startMs: number) {
    this.dataDir = dataDir
    this.process = process
    this.#output = output
    this.startMs = startMs
  }

  static async up({
    args = [],
    uid,
    dataDir = temporaryFolder('kabuki-e2e-'),
    port = portStart,
    env = {}
  }: UpOptions = {}): Promise<TestCluster> {
    const startedMs = performance.now()
    const options =
      uid === undefined
        ? { env: { ...process.env, ...env } }
        : { uid, gid: uid, env: { PATH: process.env.PATH, HOME: dataDir, ...env } }
    // A test that depends on Kubernetes' timing asks for it in `args`.
    const flags = ['--data-dir', dataDir, '--port', String(port), '--timing', 'quick', ...args]
    const child = spawn(process.execPath, [command, 'up', ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
      ...options
    })
    running.add(child)
    child.once('exit', () => running.delete(child))
    const output: string[] = []
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => output.push(text))
    const limit = setTimeout(() => {
      output.push(`\nIt was not up after ${runTimeoutMs / 1000} s.`)
      child.kill('SIGKILL')
    }, runTimeoutMs)
    await new Promise<void>((resolve, reject) => {
      child.stdout.on('data', () => output.join('').includes('kabuki is up') && resolve())
      child.on('exit', (code, signal) =>
        reject(new Error(`kabuki up ended with ${code ?? signal}:\n${output.join('')}`))
      )
    }).finally(() => clearTimeout(limit))
    return new TestCluster(dataDir, child, output, performance.now() - startedMs)
  }

  get output(): string {
    return this.#output.join('')
  }

  get kubeconfig(): string {
    return path.join(this.dataDir, 'kubeconfig')
  }

  /**
   * Pass the kubeconfig as a flag. If the file in KUBECONFIG were missing, kubectl would fall back to localhost:8080.
   */
  #kubeconfigFlag(): string {
    return `--kubeconfig=${this.kubeconfig}`
  }

  /** Runs kubectl, and returns its output and exit code. It does not reject if the command fails. */
  async kubectl(...args: string[]): Promise<Output> {
    // The default timeout of `kubectl wait` is only 30 seconds.
    const timeoutFlags = verbOf(args) === 'wait' ? [`--timeout=${waitS}s`] : []
    for (let tries = 1; ; tries++) {
      const output = await run(
        kubectlPath(),
        [this.#kubeconfigFlag(), ...timeoutFlags, ...args],
        kubectlEnv(this.dataDir)
      )
      // kubectl has a fixed ten-second TLS handshake timeout, which a busy machine can exceed. Retrying is safe,
      // because no request was sent.
      if (tries === triesMax || !output.stderr.includes('TLS handshake timeout')) return output
    }
  }

  /** Runs kubectl and returns its stdout. Throws if it fails. */
  async kubectlOk(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.kubectl(...args)
    if (code !== 0)
      throw new Error(
        `kubectl ${args.join(' ')} ended with ${code}: ${stderr}${stdout}${await this.#diagnostics(args)}`
      )
    return stdout
  }

  /** Collects the pods, Events and cluster status after a failed `wait` or `rollout`. */
  async #diagnostics(args: readonly string[]): Promise<string> {
    if (!['wait', 'rollout'].includes(verbOf(args))) return ''
    const views = [
      await this.kubectl('get', 'pods', '-A', '-o', 'wide'),
      await this.kubectl('get', 'events', '-A'),
      await this.kabuki('status', '--all')
    ]
    return `\n${views.map(({ stdout }) => stdout).join('\n')}`
  }

  kubectlProcess(...args: string[]): ChildProcess {
    const env = { ...process.env, ...kubectlEnv(this.dataDir) }
    return spawn(kubectlPath(), [this.#kubeconfigFlag(), ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  }

  async get(...args: string[]): Promise<any> {
    return JSON.parse(await this.kubectlOk('get', ...args, '-o', 'json'))
  }

  kabuki(...args: string[]): Promise<Output> {
    return runNode([command, ...args, '--data-dir', this.dataDir], kubectlEnv(this.dataDir))
  }

  async kabukiOk(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.kabuki(...args)
    if (code !== 0) throw new Error(`kabuki ${args.join(' ')} ended with ${code}: ${stderr}`)
    return stdout
  }

  /** Returns the same data as `kabuki status -o json`, without starting a process. */
  status(): Promise<ClusterStatus> {
    return statusOf(this)
  }

  /** Ends the process and waits for it. */
  async end(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return this.process.exitCode
    const exited = new Promise<number | null>(resolve => this.process.once('exit', resolve))
    if (skipUnlessSignals && signal !== 'SIGKILL') await this.#stopWithCommand()
    else this.process.kill(signal)
    return exited
  }

  /** Stands in for a signal. With `--ephemeral`, only the cluster's output names its directory. */
  async #stopWithCommand(): Promise<void> {
    const dataDir = /^ *logs +(.*)[\\/]logs$/m.exec(this.output)?.[1] ?? this.dataDir
    if ((await runNode([command, 'down', '--data-dir', dataDir])).code !== 0) this.process.kill()
  }

  remove(): void {
    rmSync(this.dataDir, { recursive: true, force: true })
  }
}

const runTimeoutMs = 330_000
const waitS = 300
const triesMax = 10
const timeoutExitCode = 124 // This is the exit code that timeout(1) uses.

export const statusOf = ({ dataDir }: { readonly dataDir: string }): Promise<ClusterStatus> =>
  callControl(controlSocketPath(dataDir), { method: 'status', params: {} }, runTimeoutMs) as Promise<ClusterStatus>

export interface StoreLeader {
  readonly address: string
  readonly term: number
  readonly restarts: number
}

/** Waits until the store has a leader. A busy machine can cause an election at any time, during which it has none. */
export const storeLeaderOf = (cluster: { readonly dataDir: string }): Promise<StoreLeader> =>
  until('the store has a leader', async () => {
    const { leaders, actors } = await statusOf(cluster)
    const leader = actors.find(({ address }) => address === leaders.store)
    return leader && { address: leader.address, term: Number(leader.term), restarts: leader.restarts }
  })

/**
 * Returns the port of 127.0.0.1 on which the cluster currently serves a NodePort. NodePorts are drawn at random, so
 * another cluster on this host may have taken the port itself.
 */
export async function hostPortOf(
  cluster: { readonly dataDir: string },
  nodePort: number,
  transport = 'TCP'
): Promise<number> {
  const moves = (await statusOf(cluster)).actors.map(({ moved }) => moved).join(', ')
  const move = new RegExp(`${transport} 127\\.0\\.0\\.1:${nodePort} at 127\\.0\\.0\\.1:(\\d+)`).exec(moves)
  return Number(move?.[1] ?? nodePort)
}

export function run(
  file: string,
  args: readonly string[],
  env: Record<string, string>,
  timeoutMs = runTimeoutMs
): Promise<Output> {
  return new Promise(resolve => {
    execFile(
      file,
      [...args],
      { env: { ...process.env, ...env }, maxBuffer: 32 << 20, timeout: timeoutMs },
      (error, stdout, stderr) => {
        const code =
          error === null ? 0 : typeof error.code === 'number' ? error.code : error.killed === true ? timeoutExitCode : 1
        resolve({ code, stdout, stderr })
      }
    )
  })
}

export function runNode(
  args: readonly string[],
  env: Record<string, string> = {},
  timeoutMs = runTimeoutMs
): Promise<Output> {
  return run(process.execPath, args, env, timeoutMs)
}

const undisturbedTriesMax = 5

/**
 * Runs `chaos run` again while it reports that this machine stood still, which leaves a data check without a verdict.
 */
export async function runUndisturbed(
  args: readonly string[],
  env: Record<string, string> = {},
  timeoutMs = runTimeoutMs
): Promise<Output> {
  for (let tries = 1; ; tries++) {
    const output = await runNode(args, env, timeoutMs)
    if (output.code !== 2 || !/too\s+busy/.test(output.stderr) || tries === undisturbedTriesMax) return output
  }
}

const pauseMs = { first: 50, longest: 400, longestBusy: 5_000, growth: 1.3 }

/**
 * Polls until `poll` returns a result. An error, undefined, null, false and '' all mean "not yet": a running pod's log
 * may still be empty. Most polls start kubectl and compete with the cluster for the CPU, so on a busy machine the pause
 * is as long as the poll took.
 */
export async function until<T>(
  description: string,
  poll: () => Promise<T | undefined | null | false>,
  limitMs = 240_000
): Promise<T> {
  const startedMs = performance.now()
  let last: unknown
  for (let pause = pauseMs.first; ; pause = Math.min(pauseMs.longest, pause * pauseMs.growth)) {
    const pollStartMs = performance.now()
    try {
      const result = await poll()
      if (result !== undefined && result !== null && result !== false && result !== '') return result
      last = result
    } catch (error) {
      last = error
    }
    const nowMs = performance.now()
    if (nowMs - startedMs > limitMs)
      throw new Error(`${description}: not so after ${limitMs / 1000} s (${String(last)})`)
    await sleep(Math.max(pause, Math.min(nowMs - pollStartMs, pauseMs.longestBusy)))
  }
}
