// Manages a cluster's data directory, which holds its disks, logs, certificates and the metadata that persists between
// starts.
//
// At most one process uses a directory. The lock is the control socket, which is bound before anything is written. A
// socket without a listener was left by a killed process, and only one process at a time may replace it.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import {
  type ControlRequest,
  callControl,
  controlSocketPath,
  NotRunning,
  removeControlSocket,
  serveControlInDataDir
} from '../../io/control/node/index.js'
import { hasOwnNetwork } from '../../io/network/index.js'
import type { NodeChanges, NodeSpec } from '../../kubernetes/topology/index.js'
import {
  ignoreStateFolder,
  needsAccessList,
  needsSync,
  replaceFile,
  restrictToOwner
} from '../../runtime/platform/index.js'
import { removeScratch, unlockDirectories } from '../../runtime/threads/index.js'
import { dataDirDefault, kabukiCommand } from './format-shell-command.js'
import { upgradeNodeChanges } from './saved-nodes.js'
import { withProcessLock } from './socket-lock.js'

/** Removal is retried because threads and containers that are shutting down may still write files. */
const removalRetries = { maxRetries: 3, retryDelay: 20 }

export interface ClusterFacts {
  readonly id: string
  /** If this is absent, the version is 1.34. */
  readonly kubernetesVersion?: string
  /** The cluster's time minus the machine's time. While the clock gains time, both fields are saved ahead of it. */
  readonly clockOffsetMs: number
  /** The last saved cluster time. It keeps the cluster's clock from running backwards if the machine's clock does. */
  readonly clusterMs: number
  /**
   * The number of initial store members, or 0 if the cluster uses an external etcd. Earlier releases did not write
   * this.
   */
  readonly stores?: number
  /**
   * Set until the store has served for the first time. Until then, an initial member without files may simply be new.
   */
  readonly isNew?: true
  /**
   * Set if the cluster was created with real containers or an advertised address. By default, its Services then do not
   * use loopback addresses.
   */
  readonly hasRoutedServices?: boolean | undefined
  /** Set if the cluster's volumes, if any, belong to real containers. */
  readonly hasRealVolumes?: true | undefined
  /** Earlier releases wrote this only once a node was added or removed. */
  readonly nodes?: NodeChanges
  /** The nodes of the export from which the cluster was created. */
  readonly exportedNodes?: readonly NodeSpec[]
  /** The id in the cluster record of the external etcd that this directory was last used with. */
  readonly memberOf?: string
  /** Set if the clock was advanced or scaled while the cluster used an external etcd. */
  readonly isClockMoved?: true
}

const metadataFile = 'cluster.json'
/** What kabuki creates before the metadata file. */
const earlyEntry =
  /^(\.gitignore|explore|logs|pki|disks|kubeconfig|control\.sock|addresses\.json|\.probe-\d+|(scheduler|controller-manager)\.conf|(\w+\.json|kubeconfig\.\d+)\.tmp)$/
/** What kabuki keeps in the directory. */
const ownEntries = [
  ...['disks', 'marks', 'logs', 'pki', 'kubeconfigs', 'scratch.tmp', 'control.sock', 'janitor.lock', 'owners.jsonl'],
  ...['kubeconfig', 'kubeconfig.*.tmp', 'scheduler.conf', 'controller-manager.conf'],
  ...[metadataFile, 'addresses.json', 'programs.json']
]
/** These ignore themselves, because a project may have folders with the same names. */
const ownFolders = ['chaos', 'controllers', 'explore', 'study']
const writableByAll = 0o002
const sticky = 0o1000
const probeTimeoutMs = 2_000
const freeBytesMin = 16 * 2 ** 20 // This is about what a new cluster writes in its first minutes.

/**
 * Creates and locks the directory, and resolves to a function that releases it. Until that function is called,
 * `handleRequest` serves the control socket and no other process can use the directory. Errors include advice for the
 * user.
 */
export async function holdDataDir(
  dataDir: string,
  handleRequest: (request: ControlRequest) => Promise<unknown>
): Promise<() => Promise<void>> {
  return withDirectory(dataDir, async () => {
    removeScratch(dataDir)
    const close = await serveControlInDataDir(dataDir, handleRequest)
    return async () => {
      try {
        removeScratch(dataDir)
      } finally {
        await close()
      }
    }
  })
}

/** Creates the directory and checks that no cluster currently uses it. Errors include advice for the user. */
export const claimDataDir = (dataDir: string): Promise<void> => withDirectory(dataDir, async () => undefined)

async function withDirectory<V>(dataDir: string, action: () => Promise<V>): Promise<V> {
  const identity = prepareDirectory(dataDir)
  if (needsAccessList(dataDir)) restrictAccessList(dataDir)
  return withProcessLock(identity, async () => {
    await checkNotRunning(dataDir)
    checkFreeSpace(dataDir)
    if (!needsAccessList(dataDir)) checkFileModes(dataDir)
    ignoreInGit(dataDir)
    return action()
  })
}

/**
 * Creates the directory and checks that it is writable. Returns a lock name based on its device and inode, which is the
 * same for every path to it.
 */
function prepareDirectory(dataDir: string): string {
  if (dataDir === '')
    throw new Error('the data directory is an empty string: set it with --data-dir, or use --ephemeral')
  try {
    makeDirectory(path.resolve(dataDir))
    fs.accessSync(dataDir, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK)
    const probe = path.join(dataDir, `.probe-${process.pid}`)
    fs.writeFileSync(probe, '')
    fs.unlinkSync(probe)
    restrictPermissions(dataDir)
    const { dev, ino } = fs.statSync(dataDir)
    return `data directory ${dev} ${ino}`
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new Error(
      `${dataDir} cannot be used as a data directory (${code}): choose another with --data-dir, or use --ephemeral`
    )
  }
}

/**
 * Restricts a world-writable directory to its owner, because anyone with write access could replace the certificates. A
 * directory that holds unrelated files, such as /tmp, is left unchanged.
 */
function restrictPermissions(dataDir: string): void {
  const { mode, uid } = fs.statSync(dataDir)
  if ((mode & writableByAll) === 0 || (mode & sticky) !== 0 || uid !== process.getuid?.()) return
  const names = fs.readdirSync(dataDir)
  if (names.length === 0 || names.includes(metadataFile)) fs.chmodSync(dataDir, 0o700)
}

/** On a Windows drive, files inherit the permissions of their directory, so the whole directory must be private. */
function restrictAccessList(dataDir: string): void {
  const names = fs.readdirSync(dataDir)
  const isOwn =
    path.basename(dataDir) === path.basename(dataDirDefault) ||
    names.includes(metadataFile) ||
    names.every(name => earlyEntry.test(name))
  const reason = isOwn ? restrictToOwner(dataDir) : 'it has unrelated files, whose permissions must stay'
  if (reason !== undefined) throw unprotectedKeysError(dataDir, reason)
}

/** Rejects a drive that ignores the mode of a private file, as FAT and some shared folders do. */
function checkFileModes(dataDir: string): void {
  const probe = path.join(dataDir, `.probe-${process.pid}`)
  fs.writeFileSync(probe, '', { mode: 0o600 })
  const reason = restrictToOwner(probe)
  fs.unlinkSync(probe)
  if (reason !== undefined) throw unprotectedKeysError(dataDir, reason)
}

/** A shared directory such as /tmp may have the `.gitignore` of another user. */
function ignoreInGit(dataDir: string): void {
  try {
    ignoreStateFolder(dataDir, ownEntries, readFacts(dataDir) === undefined ? [] : ownFolders)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new Error(
      `git could add the cluster's keys, because ${path.join(dataDir, '.gitignore')} cannot be written (${code}): choose another directory with --data-dir, or use --ephemeral`
    )
  }
}

const unprotectedKeysError = (dataDir: string, reason: string): Error =>
  new Error(
    `other users could read the cluster's keys in ${dataDir} (${reason}): choose another with --data-dir, or use --ephemeral`
  )

/** Fails early on a full disk. Otherwise the store members would restart endlessly without the user seeing an error. */
function checkFreeSpace(dataDir: string): void {
  const { blocks, bavail, bsize } = fs.statfsSync(dataDir)
  const freeBytes = bavail * bsize
  if (blocks === 0 || freeBytes >= freeBytesMin) return // Some file systems report a size of 0.
  const [free, required] = [freeBytes, freeBytesMin].map(bytes => `${Math.floor(bytes / 2 ** 20)} MiB`)
  throw new Error(
    `the disk of ${dataDir} has ${free} left, and a cluster needs ${required}: free some space, or choose another with --data-dir`
  )
}

async function checkNotRunning(dataDir: string): Promise<void> {
  const socket = controlSocketPath(dataDir)
  if (!fs.existsSync(socket)) return removeControlSocket(dataDir)
  const running = await callControl(socket, { method: 'ping', params: {} }, probeTimeoutMs).catch(
    (error: Error) => error
  )
  if (running instanceof NotRunning) return removeControlSocket(dataDir)
  const pid = (running as { pid?: number }).pid
  throw new Error(
    `a cluster already runs on ${dataDir}${pid === undefined ? '' : ` (pid ${pid})`}: ` +
      `\`${kabukiCommand('status', dataDir)}\` shows it, \`${kabukiCommand('down', dataDir)}\` stops it, and another --data-dir starts a second one`
  )
}

// We avoid `mkdir` with `recursive`, because Node's implementation never returns on a file system that always fails
// with ENOENT, such as /proc.
function makeDirectory(directory: string): void {
  if (fs.existsSync(directory)) return
  makeDirectory(path.dirname(directory))
  try {
    fs.mkdirSync(directory, { mode: 0o700 })
  } catch (error) {
    if (!fs.existsSync(directory)) throw error // If the directory exists, another process has just created it.
  }
}

export function readFacts(dataDir: string): ClusterFacts | undefined {
  try {
    const metadata = JSON.parse(fs.readFileSync(path.join(dataDir, metadataFile), 'utf8')) as Partial<ClusterFacts>
    if (typeof metadata.id !== 'string') return undefined
    const nodes = metadata.nodes && { nodes: upgradeNodeChanges(metadata.nodes) }
    return { clockOffsetMs: 0, clusterMs: 0, ...metadata, ...nodes, id: metadata.id }
  } catch {
    return undefined
  }
}

/** The new file is synced before it replaces the old one, so that a power loss leaves one of them intact. */
export function writeFacts(dataDir: string, metadata: ClusterFacts): void {
  const file = path.join(dataDir, metadataFile)
  fs.writeFileSync(`${file}.tmp`, `${JSON.stringify(metadata)}\n`, { mode: 0o600, flush: needsSync(file) })
  replaceFile(`${file}.tmp`, file)
}

/**
 * Returns the cluster time at which to resume. It keeps the previous offset from the machine's clock, but is never
 * earlier than that clock or the last saved time. Earlier releases saved the lag after a sleep as a negative offset.
 */
export function resumeClusterMs(metadata: ClusterFacts | undefined, realMs: number): number {
  return metadata === undefined ? realMs : Math.max(realMs, realMs + metadata.clockOffsetMs, metadata.clusterMs)
}

/** Deletes the disk of a machine. No actor may be running on that machine. */
export const wipeDisk = (dataDir: string, machine: string): void => removeTree(path.join(dataDir, 'disks', machine))

/** Deletes everything on a machine's disk except its claims and hostPaths. No actor may be running on that machine. */
export function wipeDiskExceptVolumes(dataDir: string, machine: string): void {
  const disk = path.join(dataDir, 'disks', machine)
  if (!fs.existsSync(path.join(disk, 'volumes'))) return removeTree(disk)
  for (const name of fs.readdirSync(disk)) if (name !== 'volumes') removeTree(path.join(disk, name))
}

/**
 * With real containers we use the system's `rm`. Containers outlive their node by a moment, and Node's path-based `rm`
 * would follow a symlink that one of them puts in place of a directory.
 */
export function removeTree(root: string): void {
  if (!hasOwnNetwork()) return removeByPath(root)
  for (let tries = 0; ; tries++) {
    const { status, stderr, error } = spawnSync('rm', ['-rf', '--', root], { encoding: 'utf8' })
    if (status === 0) return
    if (tries === removalRetries.maxRetries) throw error ?? new Error(stderr.trim())
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, removalRetries.retryDelay << tries)
  }
}

function removeByPath(root: string): void {
  const options = { recursive: true, force: true, ...removalRetries }
  try {
    fs.rmSync(root, options)
  } catch {
    unlockDirectories(root)
    fs.rmSync(root, options)
  }
}
