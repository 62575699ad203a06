// Launches the child process in which clusters run. Its other end is bin/cluster-process.ts.
//
// The first cluster's options are an argument, and those of further clusters are lines on its standard input. It
// responds to each with one line, in order. It exits when its standard input closes, and does not keep this process
// alive.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { clusterProcessUrl, outerProcessUrl } from '../hosts/threads/index.js'
import { callControl, controlSocketPath, NotRunning } from '../io/control/node/index.js'
import { survivesParent } from '../runtime/platform/index.js'
import { errorWithCode, type TimeoutCode } from '../runtime/std/index.js'
import { launchEnv, launchOptions } from '../runtime/threads/index.js'

/** The line of JSON that the process prints for a cluster. */
export type StartupReport =
  | {
      readonly api: string
      readonly page?: string
      readonly kubeconfig: string
      readonly dataDir: string
      readonly error?: never
    }
  | { readonly error: string; readonly code?: TimeoutCode | undefined }

/** A user's module, such as a scheduler plugin, may print other lines. */
const reportPattern = /^\{"(api|error)":".*\}$/
export const releaseLine = 'release'
/** The process echoes this line. */
export const pingLine = 'ping'
const pingIntervalMs = 1_000
const silentSecondsMax = 30
const stopTimeoutMs = 20_000
const errorBytesMax = 4_096 // How much stderr to show if the process reports no error.

export class ClusterProcess {
  /** The number of clusters that are starting or running. */
  clusters = 0
  /**
   * Set once the process has ended, or one of its clusters has stopped, perhaps after a failure. It must get no more
   * clusters.
   */
  isRetired = false
  /** Set if the process has hung or was killed. That explains any later error of its clusters. */
  failure: NotRunning | undefined
  readonly #nodeOptions: readonly string[]
  readonly #hasOwnSession: boolean
  readonly #waiting: ((report: StartupReport) => void)[] = []
  #child: ChildProcessWithoutNullStreams | undefined
  #exited: Promise<unknown> | undefined
  #watchdog: NodeJS.Timeout | undefined
  #silentSeconds = 0

  /** A process that `release` may leave running needs its own session, or it would end with the terminal. */
  constructor(nodeOptions: readonly string[] = [], hasOwnSession = false) {
    this.#hasOwnSession = hasOwnSession
    this.#nodeOptions = nodeOptions
  }

  /** Resolves when the cluster is ready. A cluster with real containers must be the only one. */
  async start(options: object, hasRealContainers: boolean): Promise<Extract<StartupReport, { api: string }>> {
    this.clusters++
    if (this.#child === undefined) this.#launch(JSON.stringify(options), hasRealContainers)
    else this.#child.stdin.write(`${JSON.stringify(options)}\n`)
    this.#keepAlive(true)
    const report = await new Promise<StartupReport>(resolve => this.#waiting.push(resolve))
    if (report.error !== undefined) {
      await this.stop(undefined)
      throw errorWithCode(`the cluster did not start: ${report.error}`, report.code)
    }
    this.#keepAlive(this.#waiting.length > 0)
    return report
  }

  /** Stops one cluster. If it is the last, this waits until all are cleaned up. */
  async stop(dataDir: string | undefined): Promise<void> {
    this.isRetired = true
    if (--this.clusters > 0) {
      // If this fails, the cluster stops with the process.
      if (dataDir !== undefined)
        await callControl(controlSocketPath(dataDir), { method: 'down', params: {} }, stopTimeoutMs).catch(() => 0)
      return
    }
    this.#child?.stdin.end()
    const timer = setTimeout(() => this.#child?.kill('SIGKILL'), stopTimeoutMs)
    await this.#exited
    clearTimeout(timer)
  }

  /**
   * Kills the process if its main thread stops responding, which the watchdog in that thread cannot notice. It counts
   * ticks instead of reading a clock, so the time in which this process is suspended does not count.
   */
  killWhenHung(): void {
    this.#watchdog ??= setInterval(() => {
      if (this.#silentSeconds++ < silentSecondsMax) return void this.#child?.stdin.write(`${pingLine}\n`)
      this.failure ??= new NotRunning(`its process did not respond for ${silentSecondsMax} s`)
      this.isRetired = true
      this.#child?.kill('SIGKILL')
    }, pingIntervalMs).unref()
  }

  /** Lets the clusters run on after this process has exited, until `kabuki down`. */
  release(): Promise<void> {
    this.#keepAlive(true)
    return new Promise<void>(resolve => this.#child?.stdin.end(`${releaseLine}\n`, resolve)).then(() =>
      this.#keepAlive(false)
    )
  }

  #launch(optionsJson: string, hasRealContainers: boolean): void {
    // Keep the test runner's loaders and coverage out of the cluster's process.
    const { NODE_OPTIONS: _, NODE_V8_COVERAGE: __, ...env } = process.env
    const files = [...(hasRealContainers ? [outerProcessUrl] : []), clusterProcessUrl].map(url => fileURLToPath(url))
    const args = [...launchOptions(), ...this.#nodeOptions, ...files, optionsJson]
    const child = spawn(process.execPath, args, {
      ...survivesParent,
      ...(this.#hasOwnSession && { detached: true }),
      stdio: 'pipe',
      env: launchEnv(env)
    })
    let errors = ''
    child.stderr.setEncoding('utf8').on('data', text => {
      errors = (errors + text).slice(-errorBytesMax)
      for (const [, warning] of text.matchAll(/KabukiWarning: (.*)/g)) process.emitWarning(warning, 'KabukiWarning')
    })
    child.stdin.on('error', () => undefined) // A write error means that the process has already exited.
    createInterface({ input: child.stdout }).on('line', line => {
      this.#silentSeconds = 0
      if (reportPattern.test(line)) this.#waiting.shift()?.(JSON.parse(line))
    })
    child.once('exit', (_code, signal) => {
      if (signal === 'SIGKILL' && !child.killed) this.failure = new NotRunning('its process was killed')
    })
    const fail = (error: string): void => {
      clearInterval(this.#watchdog)
      this.isRetired = true
      for (const resolve of this.#waiting.splice(0)) resolve({ error })
    }
    child.once('error', error => fail(error.message))
    this.#exited = new Promise(resolve => child.once('close', resolve)).then(() =>
      fail(errors.trim() || 'its process exited immediately')
    )
    this.#child = child
  }

  #keepAlive(isNeeded: boolean): void {
    const child = this.#child as ChildProcessWithoutNullStreams
    for (const handle of [child, child.stdin, child.stdout, child.stderr] as unknown as Socket[])
      handle[isNeeded ? 'ref' : 'unref']()
  }
}
