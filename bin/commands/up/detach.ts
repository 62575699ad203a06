// `kabuki up --detach` runs the same command as a background process that writes its output to the log.

import { type ChildProcess, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterStopped, claimDataDir } from '../../../lib/hosts/threads/index.js'
import { callControl, controlSocketPath } from '../../../lib/io/control/node/index.js'
import { hasSignals } from '../../../lib/runtime/platform/index.js'
import { launchEnv, launchOptions } from '../../../lib/runtime/threads/index.js'
import { Interruption } from '../../interrupt-signals.js'
import { printWarning, warningPrefix, writeError } from '../../output.js'
import { printResult } from '../control-client.js'
import { type ConnectionInfo, etcdAccessOf, formatConnectionInfo } from './connection-info.js'
import type { UpOptions } from './flags-to-cluster-options.js'

interface ReadyResponse {
  readonly kubernetesVersion: string
  readonly pid: number
  readonly member: number
  readonly api: string
  readonly advertised?: string
  readonly page: string
  readonly kubeconfig: string
  readonly etcd: readonly string[]
}

/**
 * The timeout for one attempt. There is no overall limit, because the cluster itself gives up if it makes no progress,
 * and logs why.
 */
const requestTimeoutMs = 60_000
const stopTimeoutMs = 5_000
const pollIntervalMs = 10
/** The user must see these startup messages, although they go to the log. */
const relayedLine = /^(upgrading|kept the volumes of) /

export async function detach(options: UpOptions): Promise<void> {
  const { dataDir, port } = options
  if (options.ephemeral === true) throw new Error('--detach needs a permanent data directory: remove --ephemeral')
  const { signal } = new Interruption()
  await claimDataDir(dataDir)
  const log = path.resolve(dataDir, 'logs', 'kabuki.log')
  fs.mkdirSync(path.dirname(log), { recursive: true, mode: 0o700 })
  const output = fs.openSync(log, 'a', 0o600)
  const logOffset = fs.fstatSync(output).size
  const args = process.argv.slice(2).map(arg => (arg === '--detach' ? '--no-story' : arg))
  const child = spawn(process.execPath, [...launchOptions(), process.argv[1] as string, ...args], {
    detached: true,
    windowsHide: true,
    stdio: ['ignore', output, output],
    env: launchEnv(process.env)
  })
  const ended = new Promise<undefined>(resolve => child.on('exit', () => resolve(undefined)))
  const stopped = new Promise<undefined>(resolve => signal.addEventListener('abort', () => resolve(undefined)))
  const ready = await Promise.race([waitUntilReady(child, dataDir), ended, stopped])
  for (const line of readLogLines(log, logOffset)) if (relayedLine.test(line.trim())) writeError(`${line.trim()}\n`)
  if (ready === undefined) {
    if (hasSignals || !(await requestStop(child, dataDir))) child.kill()
    await ended
    throw signal.aborted ? new ClusterStopped() : new Error(readFailureReason(log, logOffset, child))
  }
  const { api, advertised, page, kubeconfig, etcd, pid, member } = ready
  const connectionInfo: ConnectionInfo = {
    kubernetesVersion: ready.kubernetesVersion,
    api,
    advertised,
    page,
    ...etcdAccessOf(etcd, dataDir),
    ...(member > 0 && { member }),
    kubeconfig,
    logs: path.dirname(log),
    pid
  }
  for (const line of readLogLines(log, logOffset))
    if (line.startsWith(warningPrefix)) printWarning(line.slice(warningPrefix.length))
  const portNotice =
    new URL(api).port === String(port) ? '' : `  port ${port} is taken: the API is on ${new URL(api).port}\n`
  const notes = readLogLines(log, logOffset).flatMap(line =>
    line.trim().startsWith('note: ') ? `  ${line.trim()}\n` : []
  )
  printResult(
    options,
    connectionInfo,
    portNotice +
      notes.join('') +
      formatConnectionInfo(`kabuki is up in the background (pid ${pid})`, connectionInfo, options)
  )
  process.exit(0)
}

/** Waits for this child to be ready. Another cluster that started first in the same directory does not count. */
async function waitUntilReady({ pid }: ChildProcess, dataDir: string): Promise<ReadyResponse> {
  for (;;) {
    // For a long path, the socket's location is known only after the cluster creates it.
    const socket = controlSocketPath(dataDir)
    const ready = (await callControl(socket, { method: 'ready', params: {} }, requestTimeoutMs).catch(
      () => undefined
    )) as ReadyResponse | undefined
    if (ready !== undefined && ready.pid === pid) return ready
    await sleep(pollIntervalMs)
  }
}

/** Stops the child cleanly where there is no SIGTERM. Resolves to false if it does not serve the control socket. */
async function requestStop({ pid }: ChildProcess, dataDir: string): Promise<boolean> {
  const call = async (method: string): Promise<boolean> => {
    const reply = await callControl(controlSocketPath(dataDir), { method, params: {} }, stopTimeoutMs).catch(() => ({}))
    return (reply as { readonly pid?: number }).pid === pid
  }
  return (await call('ping')) && call('down')
}

const readLogLines = (log: string, logOffset: number): string[] =>
  fs.readFileSync(log).subarray(logOffset).toString().trimEnd().split('\n')

/**
 * Returns the last error message that the child logged. If there is none, returns a message with the last lines of the
 * log.
 */
function readFailureReason(log: string, logOffset: number, { signalCode }: ChildProcess): string {
  const lines = readLogLines(log, logOffset)
  const from = lines.findLastIndex(line => line.startsWith('kabuki: '))
  if (from >= 0) return lines.slice(from).join('\n').slice('kabuki: '.length)
  const outcome = signalCode === null ? 'did not start' : `was killed by ${signalCode}`
  return `the cluster ${outcome}; the last lines of ${log}:\n${lines.slice(-5).join('\n')}`
}
