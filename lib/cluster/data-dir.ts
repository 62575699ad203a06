// Manages a cluster's data directory: disks, logs, certificates and the facts that are kept between starts.
//
// At most one process uses a directory. The lock is the control socket, which is bound before anything is written. A socket that nobody
// listens on was left by a killed process, and only one process at a time may replace it.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import {
  type ControlRequest,
  callControl,
  controlSocketPath,
  NotRunning,
  removeControlSocket,
  serveControlOf
} from '../io/control/node/index.js'
import { hasOwnNetwork } from '../io/network/index.js'
import { removeScratch, unlockDirectories } from '../runtime/threads/index.js'
import type { NodeChanges } from '../topology/index.js'
import { exclusively } from './claim.js'
import { kabukiCommand } from './command-line.js'

const removal = { maxRetries: 3, retryDelay: 20 } // Threads and containers that are ending may still write.

export interface ClusterFacts {
  readonly id: string
  /** Absent: 1.34. */
  readonly kubernetesVersion?: string
  /** What to add to the machine's clock to get the cluster's, when it last ran at scale 1. */
  readonly clockOffsetMs: number
  /** Cluster time never runs backwards, whatever the machine's clock does. */
  readonly clusterMs: number
  /** How many members founded its store; 0: a real etcd keeps it. Earlier releases did not write this. */
  readonly stores?: number
  /** Its store has not served yet, so a founder without files may be new. */
  readonly isNew?: true
  /** It began with real containers or an advertised address, so by default its Services have no loopback addresses. */
  readonly hasRoutedServices?: boolean | undefined
  /** Its volumes, if it has any, are those of real containers. */
  readonly hasRealVolumes?: true | undefined
  /** Absent: no node was ever added or removed. */
  readonly nodes?: NodeChanges
  /** The id in the record of the real etcd that it last ran on. */
  readonly memberOf?: string
  /** Its clock was advanced or scaled, on a real etcd. */
  readonly isClockMoved?: true
}

const factsFile = 'cluster.json'
const writableByAll = 0o002
const sticky = 0o1000
const probeTimeoutMs = 2_000
const freeBytesMin = 16 * 2 ** 20 // What a new cluster writes in its first minutes.

/**
 * Makes the directory and claims it: from then on, until the function it resolves to is called, `answer` serves the control
 * socket, and nobody else gets the directory. Throws an Error that says what to do.
 */
export async function holdDataDir(dataDir: string, answer: (request: ControlRequest) => Promise<unknown>): Promise<() => Promise<void>> {
  return withDirectory(dataDir, async () => {
    removeScratch(dataDir)
    const close = await serveControlOf(dataDir, answer)
    return async () => {
      try {
        removeScratch(dataDir)
      } finally {
        await close()
      }
    }
  })
}

/** Makes the directory, and sees that nobody uses it now. Throws an Error that says what to do. */
export const claimDataDir = (dataDir: string): Promise<void> => withDirectory(dataDir, async () => undefined)

async function withDirectory<V>(dataDir: string, then: () => Promise<V>): Promise<V> {
  const identity = usableDirectory(dataDir)
  return exclusively(identity, async () => {
    await refuseRunning(dataDir)
    refuseFull(dataDir)
    return then()
  })
}

/** What the system knows it by, whatever path leads to it. */
function usableDirectory(dataDir: string): string {
  if (dataDir === '') throw new Error('the data directory is an empty string: set it with --data-dir, or use --ephemeral')
  try {
    makeDirectory(path.resolve(dataDir))
    fs.accessSync(dataDir, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK)
    const probe = path.join(dataDir, `.probe-${process.pid}`)
    fs.writeFileSync(probe, '')
    fs.unlinkSync(probe)
    closeToOthers(dataDir)
    const { dev, ino } = fs.statSync(dataDir)
    return `data directory ${dev} ${ino}`
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new Error(`${dataDir} cannot be used as a data directory (${code}): choose another with --data-dir, or use --ephemeral`)
  }
}

/** Whoever may write in it could swap its certificates. A directory that holds other things, as /tmp does, is not ours to change. */
function closeToOthers(dataDir: string): void {
  const { mode, uid } = fs.statSync(dataDir)
  if ((mode & writableByAll) === 0 || (mode & sticky) !== 0 || uid !== process.getuid?.()) return
  const names = fs.readdirSync(dataDir)
  if (names.length === 0 || names.includes(factsFile)) fs.chmodSync(dataDir, 0o700)
}

/** Stores that cannot write would begin again and again, and nobody would be told. */
function refuseFull(dataDir: string): void {
  const { blocks, bavail, bsize } = fs.statfsSync(dataDir)
  const freeBytes = bavail * bsize
  if (blocks === 0 || freeBytes >= freeBytesMin) return // Some file systems do not say how large they are.
  const [free, least] = [freeBytes, freeBytesMin].map(bytes => `${Math.floor(bytes / 2 ** 20)} MiB`)
  throw new Error(
    `the disk of ${dataDir} has ${free} left, and a cluster needs ${least}: free some space, or choose another with --data-dir`
  )
}

async function refuseRunning(dataDir: string): Promise<void> {
  const socket = controlSocketPath(dataDir)
  if (!fs.existsSync(socket)) return removeControlSocket(dataDir)
  const running = await callControl(socket, { method: 'ping', params: {} }, probeTimeoutMs).catch((error: Error) => error)
  if (running instanceof NotRunning) return removeControlSocket(dataDir)
  const pid = (running as { pid?: number }).pid
  throw new Error(
    `a cluster already runs on ${dataDir}${pid === undefined ? '' : ` (pid ${pid})`}: ` +
      `\`${kabukiCommand('status', dataDir)}\` shows it, \`${kabukiCommand('down', dataDir)}\` stops it, and another --data-dir starts a second one`
  )
}

// Not `mkdir` with `recursive`: in /proc, where a file system answers ENOENT for ever, Node's never returns.
function makeDirectory(directory: string): void {
  if (fs.existsSync(directory)) return
  makeDirectory(path.dirname(directory))
  try {
    fs.mkdirSync(directory, { mode: 0o700 })
  } catch (error) {
    if (!fs.existsSync(directory)) throw error // Else somebody else has just made it.
  }
}

export function readFacts(dataDir: string): ClusterFacts | undefined {
  try {
    const facts = JSON.parse(fs.readFileSync(path.join(dataDir, factsFile), 'utf8')) as Partial<ClusterFacts>
    return typeof facts.id === 'string' ? { clockOffsetMs: 0, clusterMs: 0, ...facts, id: facts.id } : undefined
  } catch {
    return undefined
  }
}

/** Synced before it replaces the last, so that a loss of power leaves one of them whole. */
export function writeFacts(dataDir: string, facts: ClusterFacts): void {
  const file = path.join(dataDir, factsFile)
  fs.writeFileSync(`${file}.tmp`, `${JSON.stringify(facts)}\n`, { mode: 0o600, flush: true })
  fs.renameSync(`${file}.tmp`, file)
}

/** Where cluster time goes on: as far from the machine's clock as it was, and never before where it had come to. */
export function resumeClusterMs(facts: ClusterFacts | undefined, realMs: number): number {
  return facts === undefined ? realMs : Math.max(realMs + facts.clockOffsetMs, facts.clusterMs)
}

/** The disk of a machine that nothing runs on is gone with all that was on it. */
export const wipeDisk = (dataDir: string, machine: string): void => removeTree(path.join(dataDir, 'disks', machine))

/** Real containers die a moment after their node. Node's `rm` goes by paths, and would follow a link that one puts in a directory's place. */
export function removeTree(top: string): void {
  if (!hasOwnNetwork()) return removeByPath(top)
  for (let tries = 0; ; tries++) {
    const { status, stderr, error } = spawnSync('rm', ['-rf', '--', top], { encoding: 'utf8' })
    if (status === 0) return
    if (tries === removal.maxRetries) throw error ?? new Error(stderr.trim())
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, removal.retryDelay << tries)
  }
}

function removeByPath(top: string): void {
  const options = { recursive: true, force: true, ...removal }
  try {
    fs.rmSync(top, options)
  } catch {
    unlockDirectories(top)
    fs.rmSync(top, options)
  }
}
