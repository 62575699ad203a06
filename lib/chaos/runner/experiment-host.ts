// Runs an experiment against a cluster that runs in worker threads. The host uses HTTPS for the API, and the control
// socket for everything else.

import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { failed, ok } from '../../kubernetes/client/index.js'
import type { ClusterStatus } from '../../kubernetes/health/index.js'
import {
  type Check,
  type Command,
  type Experiment,
  type ExperimentHost,
  ExperimentRun,
  type Later,
  type Report,
  tickMs
} from '../experiment/index.js'
import { Connection } from './connection.js'
import { credentialsOf } from './credentials.js'

export interface LiveExperimentOptions {
  readonly seed: number
  /** The working directory for shell commands. If it is absent, the experiment cannot run commands. */
  readonly directory?: string
  readonly signal: AbortSignal
  control(method: string, params: object): Promise<unknown>
  advanceClock(byMs: number): Promise<unknown>
  onProgress(doing: string, checks: readonly Check[]): void
}

/** How many trailing characters of a command's output are kept. */
const outputLengthMax = 4_096

export async function runOnThreads(experiment: Experiment, options: LiveExperimentOptions): Promise<Report> {
  const status = (await options.control('status', {})) as ClusterStatus
  // The load balancer routes each connection to a single apiserver, so we open as many connections as there are
  // apiservers and use them in turn.
  const connections = status.actors.filter(({ actor }) => actor === 'apiserver').map(() => new Connection(credentialsOf(status), 'HTTP/2'))
  const run = new ExperimentRun(experiment, hostOf(connections, status.kubeconfig, options), options.seed)
  for (let doing = ''; run.tick(); await sleep(tickMs)) {
    if (options.signal.aborted) run.interrupt()
    if (run.doing !== doing) options.onProgress(run.doing, run.checks)
    doing = run.doing
  }
  for (const connection of connections) connection.close()
  return run.report as Report
}

function hostOf(connections: readonly Connection[], kubeconfig: string, options: LiveExperimentOptions): ExperimentHost {
  const { control, advanceClock, directory } = options
  let calls = 0
  const next = (): Connection => connections[calls++ % connections.length] as Connection
  const ask = <V>(method: string, params: object): Later<V> => later(control(method, params) as Promise<V>)
  return {
    name: 'threads',
    nowMs: () => performance.now(),
    request: (call, timeoutMs) => later(next().request(call, timeoutMs)),
    watch(path, timeoutMs, told) {
      const ended = next().watch(path, timeoutMs, line => {
        told(JSON.parse(line))
        return true
      })
      return later(ended.then(error => (error === undefined ? ok(undefined) : failed(error))))
    },
    topology: wanted => ask('targets', wanted),
    inject: fault => ask('chaos', fault),
    faults: () => ask('faults', {}),
    advanceClock: byMs => later(advanceClock(byMs)),
    probe: probe => ask('probe', probe),
    ...(directory !== undefined && { run: (command: string) => startCommand(command, directory, kubeconfig) })
  }
}

function later<V>(promise: Promise<V>): Later<V> {
  const answer: Later<V> = { done: false, value: undefined }
  promise.then(
    value => Object.assign(answer, { done: true, value }),
    error => Object.assign(answer, { done: true, error: error instanceof Error ? error.message : String(error) })
  )
  return answer
}

/**
 * Starts a shell command in its own process group. The group is killed when the command ends, so no background process
 * outlives the step.
 */
function startCommand(command: string, cwd: string, kubeconfig: string): Command {
  const env = { ...process.env, KUBECONFIG: kubeconfig }
  const child = spawn('/bin/sh', ['-c', command], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', text => {
      output = (output + text).slice(-outputLengthMax)
    })
  let group = child.pid
  const stop = (): void => {
    process.off('exit', stop)
    try {
      if (group !== undefined) process.kill(-group, 'SIGKILL')
    } catch {
      // All processes in the group have already exited.
    }
    group = undefined
  }
  process.on('exit', stop)
  const exitCode = new Promise<number>((resolve, reject) => {
    child.on('error', reject).on('exit', stop)
    child.on('close', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGKILL']))
  })
  return { exitCode: later(exitCode), output: () => output, stop }
}
