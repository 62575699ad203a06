// kabuki store: the state of a cluster as a file, and a new cluster with the state of a file.
//
// Guarantee: a saved file was read back and every checksum in it was right before it has its name; it holds every write that was
// answered before the command began. A restore touches no directory that has a cluster, and a directory that it did not
// finish is never taken for one.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { nanoid } from 'nanoid'
import {
  addressesOf,
  type FreshSnapshot,
  foundersOf,
  holdDataDir,
  kabukiCommand,
  keysOf,
  readStoredCluster,
  type SnapshotPartReply,
  writeFacts
} from '../../../lib/cluster/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../../lib/io/control/node/index.js'
import { someMark } from '../../../lib/io/disk/index.js'
import { Journal, markFileOf, readMark, syncedBytes } from '../../../lib/runtime/threads/index.js'
import {
  isSnapshotFault,
  readParts,
  restoredMember,
  type SnapshotContent,
  SnapshotReader,
  type StoppedDisk,
  stateOfStopped
} from '../../../lib/store/member/index.js'
import { writeError } from '../../output.js'
import { type CommandOptions, call, print } from '../call.js'

export interface SaveOptions extends CommandOptions {
  /** Of a stopped cluster that has lost files, what is left is saved. */
  readonly acceptLoss?: boolean
}

interface Saved {
  readonly content: SnapshotContent
  readonly loss?: string | undefined
}

export interface RestoreOptions extends CommandOptions {
  readonly stores: number
}

const withoutVolumes = 'Volumes are not in a backup: it has the objects of claims, but not their files.'
const partBytes = 1 << 20
const freshTimeoutMs = 70_000
const pingTimeoutMs = 2_000
const sha256Bytes = 32
const paddedTo = 512
const progressEveryBytes = 16 << 20

export async function saveStore(file: string, options: SaveOptions): Promise<void> {
  const temporary = `${file}.part`
  const descriptor = fs.openSync(temporary, 'w', 0o600)
  let state: Saved
  try {
    state = (await isRunning(options)) ? { content: await saveRunning(descriptor, options) } : saveStopped(descriptor, options)
    fs.fsyncSync(descriptor)
  } catch (error) {
    fs.rmSync(temporary, { force: true })
    throw error
  } finally {
    fs.closeSync(descriptor)
  }
  fs.renameSync(temporary, file)
  const { content, loss } = state
  const warnings = [...(loss === undefined ? [] : [`Acknowledged writes may be missing: ${loss}.`]), withoutVolumes]
  const saved = { file: path.resolve(file), bytes: fs.statSync(file).size, ...factsOf(content), warnings }
  const done = `saved revision ${saved.revision} of cluster ${saved.clusterId}: ${saved.keys} keys, ${saved.bytes} bytes, ${file}`
  print(options, saved, [done, ...warnings].join('\n'))
}

export async function restoreStore(file: string, options: RestoreOptions): Promise<void> {
  const { dataDir, stores } = options
  const taken = ['cluster.json', 'disks', 'marks'].find(name => fs.existsSync(path.join(dataDir, name)))
  if (taken !== undefined) throw new Error(`${dataDir} has a cluster already (${taken}): name a directory that does not exist, or is empty`)
  if (!fs.statSync(file).isFile()) throw new Error(`${file} is no file that \`kabuki store save\` wrote`)
  const content = readParts(partsOf(file))
  if (isSnapshotFault(content)) throw new Error(`${file} cannot be restored: ${content.reason}`)
  progress(options, `read revision ${content.mvcc.revision}, ${keysOf(content.mvcc)} keys`)
  const release = await holdDataDir(dataDir, async () => ({ pid: process.pid }))
  const clusterId = nanoid(12)
  const members = foundersOf(stores)
  for (const member of members) {
    writeMember(dataDir, member, restoredMember(clusterId, members, member, content.mvcc))
    progress(options, `wrote ${member}`)
  }
  const addresses = addressesOf(content.mvcc)
  if (addresses !== undefined) fs.writeFileSync(path.join(dataDir, 'addresses.json'), `${JSON.stringify(addresses)}\n`, { mode: 0o600 })
  writeFacts(dataDir, { id: clusterId, clockOffsetMs: 0, clusterMs: 0, stores }) // Last: without it there is no cluster here.
  await release()
  const from = factsOf(content)
  const restored = { dataDir: path.resolve(dataDir), clusterId, stores, revision: from.revision, keys: from.keys, from: from.clusterId }
  const start = kabukiCommand(stores === 3 ? 'up' : `up --stores ${stores}`, dataDir)
  const done = `restored revision ${from.revision} as cluster ${clusterId}; \`${start}\` starts it`
  print(options, { ...restored, warnings: [withoutVolumes] }, `${done}\n${withoutVolumes}`)
}

const factsOf = ({ header, mvcc }: SnapshotContent) => ({ clusterId: header.clusterId, revision: mvcc.revision, keys: keysOf(mvcc) })

/** To standard error: standard output is the result. */
const progress = ({ output }: CommandOptions, text: string): void => void (output === 'json' || writeError(`  ${text}\n`))

function isRunning({ dataDir }: CommandOptions): Promise<boolean> {
  return callControl(controlSocketPath(dataDir), { method: 'ping', params: {} }, pingTimeoutMs).then(
    () => true,
    error => {
      if (error instanceof NotRunning) return false
      throw error
    }
  )
}

async function saveRunning(descriptor: number, options: CommandOptions): Promise<SnapshotContent> {
  const fresh = await call<FreshSnapshot>(options, 'freshSnapshot', {}, freshTimeoutMs)
  const reader = new SnapshotReader()
  let { index } = fresh
  let toldBytes = 0
  for (let offset = 0; ; ) {
    const part = await call<SnapshotPartReply>(options, 'snapshotPart', { member: fresh.member, index, offset })
    index = part.index
    const bytes = Buffer.from(part.base64, 'base64')
    const fault = reader.add(bytes)
    if (fault !== undefined) throw new Error(`the snapshot arrived damaged: ${fault.reason}`)
    fs.writeSync(descriptor, bytes, 0, bytes.length, offset)
    offset += bytes.length
    if (offset - toldBytes >= progressEveryBytes) {
      toldBytes = offset
      progress(options, `${offset} of ${part.fileBytes} bytes`)
    }
    if (offset >= part.fileBytes) break
    if (bytes.length === 0) throw new Error('the snapshot ends too early')
  }
  return wholeOf(reader.finish())
}

function wholeOf(outcome: ReturnType<SnapshotReader['finish']>): SnapshotContent {
  if (isSnapshotFault(outcome)) throw new Error(`the snapshot is not whole: ${outcome.reason}`)
  return outcome
}

function saveStopped(descriptor: number, options: SaveOptions): Saved {
  const { dataDir } = options
  const { facts, founders, knownMembers } = readStoredCluster(dataDir)
  if (knownMembers.length === 0) throw new Error(`${dataDir} has no cluster with a store of its own`)
  function* disks(): Generator<readonly [string, StoppedDisk]> {
    for (const member of knownMembers) {
      yield [member, stoppedDisk(dataDir, member)]
      progress(options, `read ${member}`)
    }
  }
  const { content, loss } = stateOfStopped(facts.id, founders, disks())
  if (content === undefined) throw new Error(`nothing can be saved: ${loss}. Put the files back, or restore an earlier backup`)
  if (loss !== undefined && options.acceptLoss !== true)
    throw new Error(`${loss}: what was acknowledged may be missing. Put the files back, or save what is left with --accept-loss`)
  const member = restoredMember(facts.id, content.header.membership.voters, '', content.mvcc)
  let offset = 0
  for (const piece of member.pieces) offset += fs.writeSync(descriptor, piece, 0, piece.length, offset)
  return { content, loss }
}

function stoppedDisk(dataDir: string, member: string): StoppedDisk {
  const directory = path.join(dataDir, 'disks', member)
  function* segments(): Generator<{ sequence: number; bytes: Uint8Array }> {
    for (const name of fs.existsSync(directory) ? fs.readdirSync(directory).sort() : []) {
      const sequence = /^segment-(\d{8})$/.exec(name)?.[1]
      if (sequence !== undefined) yield { sequence: Number(sequence), bytes: new Uint8Array(fs.readFileSync(path.join(directory, name))) }
    }
  }
  const readFile = (name: string): Iterable<Uint8Array> | undefined => {
    const file = path.join(directory, name)
    return fs.existsSync(file) ? partsOf(file) : undefined
  }
  return { segments: segments(), mark: readMark(markFileOf(dataDir, member)) ?? someMark, readFile }
}

/** Without the SHA-256 that etcdctl appends to what it saves, which has to be right. */
function* partsOf(file: string): Generator<Uint8Array> {
  const descriptor = fs.openSync(file, 'r')
  try {
    const size = fs.fstatSync(descriptor).size
    const end = size % paddedTo === sha256Bytes ? size - sha256Bytes : size
    const hash = createHash('sha256')
    for (let offset = 0; offset < end; ) {
      const bytes = new Uint8Array(Math.min(partBytes, end - offset))
      const read = fs.readSync(descriptor, bytes, 0, bytes.length, offset)
      if (read === 0) throw new Error(`${file} became shorter while it was read`)
      offset += read
      hash.update(bytes.subarray(0, read))
      yield bytes.subarray(0, read)
    }
    if (end === size) return
    const expected = Buffer.alloc(sha256Bytes)
    fs.readSync(descriptor, expected, 0, sha256Bytes, end)
    if (!hash.digest().equals(expected)) throw new Error(`${file} is not what was saved: its SHA-256 does not fit`)
  } finally {
    fs.closeSync(descriptor)
  }
}

function writeMember(dataDir: string, member: string, { fileName, pieces, log }: ReturnType<typeof restoredMember>): void {
  const journal = new Journal(path.join(dataDir, 'disks', member), new SharedArrayBuffer(syncedBytes), markFileOf(dataDir, member))
  journal.beginFile(fileName)
  let offset = 0
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += partBytes) {
      const part = piece.subarray(at, at + partBytes)
      journal.appendFile(fileName, offset, part)
      offset += part.length
    }
  }
  journal.commitFile(fileName, offset)
  journal.append(log.bytes, log.sequence)
  journal.close()
}
