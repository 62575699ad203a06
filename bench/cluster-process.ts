// Starts a cluster as a user would, by running the real `kabuki up` command in a separate process.

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { callControl, controlSocketPath } from '../lib/io/control/node/index.js'
import type { ClusterStatus } from '../lib/kubernetes/health/index.js'
import { processCpuMs } from './process-usage.js'

export const kabukiCommand = fileURLToPath(new URL('../bundle/launcher.js', import.meta.url))
/** Lifts the rate limits. A scenario that passes these flags sets `liftsLimits`. */
export const quickTiming = ['--timing', 'quick'] as const
export const warmUpMs = 3_000
const portFirst = 21_000
const portSpan = 8_000
const stopTimeoutMs = 10_000
const controlTimeoutMs = 600_000

/**
 * Returns the command that the checkout installs. Starting its bundle directly would skip the launcher and its
 * settings.
 */
export function commandOfCheckout(checkout: string): string {
  const { bin } = JSON.parse(fs.readFileSync(path.resolve(checkout, 'package.json'), 'utf8'))
  return path.resolve(checkout, bin.kabuki)
}

interface UpOutput {
  readonly kubeconfig: string
  readonly page: string
}

export class ClusterProcess {
  readonly kubeconfig: string
  readonly pageUrl: string
  readonly dataDir: string
  /** The time from the start of the process until it reported that the cluster was ready. */
  readonly readyMs: number
  readonly pid: number
  readonly #child: ChildProcess

  private constructor(child: ChildProcess, { kubeconfig, page }: UpOutput, dataDir: string, readyMs: number) {
    this.#child = child
    this.kubeconfig = kubeconfig
    this.pageUrl = page
    this.dataDir = dataDir
    this.readyMs = readyMs
    this.pid = child.pid as number
  }

  static start(...options: readonly string[]): Promise<ClusterProcess> {
    return ClusterProcess.startWithCommand(kabukiCommand, options)
  }

  /** Starts a cluster with the `kabuki` command of any checkout, using the Node.js binary that runs the benchmark. */
  static async startWithCommand(
    command: string | readonly string[],
    options: readonly string[],
    env = process.env,
    dataDir = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  ): Promise<ClusterProcess> {
    const port = String(portFirst + Math.floor(Math.random() * portSpan))
    const startedMs = performance.now()
    const args = ['up', '--output', 'json', '--data-dir', dataDir, '--port', port, ...options]
    // The command looks up Node.js on the PATH.
    const PATH = [path.dirname(process.execPath), env.PATH].join(path.delimiter)
    const [program = '', ...programArgs] = [command, args].flat()
    const child = spawn(program, programArgs, { env: { ...env, PATH }, stdio: ['ignore', 'pipe', 'inherit'] })
    const output = await new Promise<string>((resolve, reject) => {
      let text = ''
      child.on('error', reject)
      child.on('exit', code => reject(new Error(`kabuki up ended with ${code}: ${text}`)))
      child.stdout.on('data', (chunk: Buffer) => {
        text += chunk
        if (text.trimEnd().endsWith('}')) resolve(text)
      })
    })
    const readyMs = performance.now() - startedMs
    return new ClusterProcess(child, JSON.parse(output) as UpOutput, dataDir, readyMs)
  }

  status(): Promise<ClusterStatus> {
    return this.#control('status', {}) as Promise<ClusterStatus>
  }

  /** Runs a `kabuki` command against this cluster, and returns its output. */
  async command(...args: readonly string[]): Promise<string> {
    return (await promisify(execFile)(process.execPath, [kabukiCommand, ...args, '--data-dir', this.dataDir])).stdout
  }

  async kill(target: string, options: { readonly stayDown?: boolean } = {}): Promise<void> {
    await this.#control('chaos', { action: 'kill', targets: [target], ...options })
  }

  async resume(target: string): Promise<void> {
    await this.#control('chaos', { action: 'resume', targets: [target] })
  }

  async jumpTimeOfDay(jumpMs: number): Promise<void> {
    await this.#control('clock', { jumpMs })
  }

  /** CPU time of all threads since the process started. NaN if the system does not report it. */
  cpuMs(): number {
    return processCpuMs(this.pid)
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  async stop(): Promise<void> {
    await this.end('SIGTERM')
    fs.rmSync(this.dataDir, { recursive: true, force: true })
  }

  /** Ends the process, and keeps its data. */
  async end(signal: NodeJS.Signals): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return
    const ended = new Promise<void>(resolve => this.#child.once('exit', () => resolve()))
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), stopTimeoutMs)
    this.#child.kill(signal)
    await ended
    clearTimeout(timer)
  }

  #control(method: string, params: unknown): Promise<unknown> {
    return callControl(controlSocketPath(path.dirname(this.kubeconfig)), { method, params }, controlTimeoutMs)
  }
}

/** Runs `use` on a new cluster, and stops the cluster even if `use` throws. */
export async function withCluster<R>(
  options: readonly string[],
  use: (cluster: ClusterProcess) => Promise<R>,
  command = kabukiCommand
): Promise<R> {
  const cluster = await ClusterProcess.startWithCommand(command, options)
  try {
    return await use(cluster)
  } finally {
    await cluster.stop()
  }
}

/**
 * Call this before timing startup. If the Node.js version differs from the build's, the first cluster writes the code
 * caches that later clusters use.
 */
export const warmUp = (): Promise<void> => withCluster(['--ephemeral'], () => sleep(warmUpMs))
