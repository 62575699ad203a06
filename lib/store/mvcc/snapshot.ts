// Serializes the whole state of a store into checksummed chunks, restores it, and hashes it.
//
// A restored store behaves exactly like the original, including its history and compaction, and produces a
// byte-identical snapshot. `restore` throws if the bytes are truncated or corrupt.
//
// A chunk has the length of its body (u32), the CRC-32C of the body (u32) and the body, whose first byte is one of
// these kinds:
// - header: the format version, the revision and the compaction revision
// - leases: the ID, TTL and checkpointed remaining TTL of each lease, sorted by ID
// - alarms (since format 2): the member and type index of each alarm, in the order raised
// - auth (since format 3): whether auth is enabled, and the auth revision
// - users and roles (since format 3): sorted by name
// - base: the versions from before the compaction revision, in key order
// - changes: all changes from the compaction revision on, in order (values are packed since format 4)
// - end: the number of versions and, since format 3, the number of auth, user and role records
//
// Users, roles, base and changes take as many chunks as they need.

import { assert, concatBytes, crc32c } from '../../runtime/std/index.js'
import type { Auth } from '../auth/index.js'
import { type Alarm, alarmTypes } from './alarm.js'
import { type AuthCapture, captureAuth, readRole, readUser, writeRole, writeUser } from './auth-codec.js'
import { ByteReader, ByteWriter, createKeyCache } from './byte-reader-writer.js'
import { borrowValue, valueBytesOf } from './compress-values-in-memory.js'
import { unbounded } from './key.js'
import { type KeyValue, tombstone } from './key-value.js'
import { Mvcc, type MvccOptions } from './mvcc.js'

const formatVersion = 4
const chunkBytesMin = 1 << 20
// Spare capacity, which is usually enough for the last version of a chunk to run past `chunkBytesMin`.
const chunkBytesSpare = 1 << 16
const frameBytes = 8
const versionOverheadBytesMax = 48 // A version stores six numbers in addition to its key and value.
const chunkKinds = {
  header: 1,
  leases: 2,
  base: 3,
  changes: 4,
  end: 5,
  alarms: 6,
  auth: 7,
  users: 8,
  roles: 9
} as const

export interface StoreHash {
  readonly hash: number
  readonly revision: number
  readonly compactRevision: number
}

/** The state to be written. Versions are immutable, so the store can keep changing while the snapshot is written. */
interface CapturedState {
  readonly header: readonly number[]
  readonly leases: readonly (readonly number[])[]
  readonly alarms: readonly Alarm[]
  readonly auth: AuthCapture
  readonly base: readonly KeyValue[]
  readonly changes: readonly KeyValue[]
}

/**
 * Captures the store at the time of the call and yields it in chunks of about 1 MiB. The caller may consume them over
 * many turns.
 */
export function snapshot(store: Mvcc): Generator<Uint8Array, void, undefined> {
  const leases = store.leases
    .list()
    .map(({ id, ttlSeconds, remainingTtlSeconds }) => [id, ttlSeconds, remainingTtlSeconds])
  const header = [formatVersion, store.revision, store.compactRevision]
  return chunksOf({
    header,
    leases,
    alarms: store.alarms.list(),
    auth: captureAuth(store.auth),
    base: baseVersionsOf(store),
    changes: store.keyspace.changesUpTo(store.revision)
  })
}

/** Hashes everything readable up to `revision` (0 means the current one). Members at the same revisions must agree. */
export function hashStore(store: Mvcc, revision = 0): StoreHash {
  const steps = hashIncrementally(store, revision)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Like `hashStore`, but yields after each MiB. It hashes the state that the store has at the first step. */
export function* hashIncrementally(store: Mvcc, revision = 0): Generator<void, StoreHash, undefined> {
  const { compactRevision } = store
  const upTo = revision === 0 ? store.revision : revision
  const writer = new ByteWriter()
  let hash = 0
  const add = (): void => {
    const body = writer.view()
    hash = crc32c(body, 0, body.length, hash)
    writer.truncate(0)
  }
  for (const versions of [baseVersionsOf(store), store.keyspace.changesUpTo(upTo)]) {
    for (const version of versions) {
      writeVersion(writer, version)
      if (writer.length < chunkBytesMin) continue
      add()
      yield
    }
    add()
  }
  return { hash, revision: upTo, compactRevision }
}

/** Restores a store from the output of `snapshot`. The bytes may be split at arbitrary points. */
export function restore(chunks: readonly Uint8Array[], options: MvccOptions = {}): Mvcc {
  const bytes = concatBytes(chunks)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const restorer = new SnapshotRestorer(options)
  for (let at = 0; at < bytes.length;) {
    assert(at + frameBytes <= bytes.length, 'a snapshot ends with its end')
    const start = at + frameBytes
    const end = start + view.getUint32(at, true)
    assert(
      end <= bytes.length && crc32c(bytes, start, end) === view.getUint32(at + 4, true),
      'a chunk of a snapshot is whole',
      { at }
    )
    restorer.add(bytes, start, end)
    at = end
  }
  return restorer.finish()
}

/** Restores a store one chunk at a time. Both methods throw if the chunks do not form a valid snapshot. */
export class SnapshotRestorer {
  readonly #state: RestoreState

  constructor(options: MvccOptions = {}) {
    this.#state = { store: new Mvcc(options), versions: 0, authRecords: 0, ended: false, keyCache: createKeyCache() }
  }

  /** Adds the body of the next chunk. The caller must have verified its checksum. */
  add(bytes: Uint8Array, start: number, end: number): void {
    assert(!this.#state.ended, 'a snapshot ends with its end')
    restoreChunk(this.#state, new ByteReader(bytes, this.#state.keyCache, start, end))
  }

  finish(): Mvcc {
    assert(this.#state.ended, 'a snapshot ends with its end')
    return this.#state.store
  }
}

interface RestoreState {
  readonly store: Mvcc
  readonly keyCache: (string | undefined)[]
  versions: number
  authRecords: number
  ended: boolean
}

function baseVersionsOf(store: Mvcc): KeyValue[] {
  const base: KeyValue[] = []
  store.keyspace.visit({ key: '\0', end: unbounded }, ({ versions }) => {
    const first = versions[0]
    if (first !== undefined && first.modRevision < store.compactRevision) base.push(first)
  })
  return base
}

function* chunksOf({
  header,
  leases,
  alarms,
  auth,
  base,
  changes
}: CapturedState): Generator<Uint8Array, void, undefined> {
  const writer = new ByteWriter(capacityFor(base, changes))
  writer.byte(chunkKinds.header)
  for (const number of header) writer.number(number)
  yield finishChunk(writer)
  writer.byte(chunkKinds.leases)
  for (const lease of leases) for (const number of lease) writer.number(number)
  yield finishChunk(writer)
  writer.byte(chunkKinds.alarms)
  for (const { member, alarm } of alarms) {
    writer.key(member)
    writer.byte(alarmTypes.indexOf(alarm))
  }
  yield finishChunk(writer)
  writer.byte(chunkKinds.auth)
  writer.byte(auth.isEnabled ? 1 : 0)
  writer.number(auth.revision)
  yield finishChunk(writer)
  yield* chunksOfItems(writer, chunkKinds.users, auth.users, writeUser)
  yield* chunksOfItems(writer, chunkKinds.roles, auth.roles, writeRole)
  yield* chunksOfItems(writer, chunkKinds.base, base, writeVersion)
  yield* chunksOfItems(writer, chunkKinds.changes, changes, writeVersion)
  writer.byte(chunkKinds.end)
  writer.number(base.length + changes.length)
  writer.number(1 + auth.users.length + auth.roles.length)
  yield finishChunk(writer)
}

function* chunksOfItems<T>(
  writer: ByteWriter,
  chunkKind: number,
  items: readonly T[],
  write: (writer: ByteWriter, item: T) => void
): Generator<Uint8Array, void, undefined> {
  for (let at = 0; at < items.length;) {
    writer.byte(chunkKind)
    while (at < items.length && writer.length < chunkBytesMin) write(writer, items[at++] as T)
    yield finishChunk(writer)
  }
}

/** Returns a buffer size that fits all the versions, or one full chunk if they need more. */
function capacityFor(...lists: readonly (readonly KeyValue[])[]): number {
  let bytes = frameBytes
  for (const versions of lists) {
    for (const kv of versions) {
      bytes += kv.key.length + valueBytesOf(kv) + versionOverheadBytesMax
      if (bytes >= chunkBytesMin) return chunkBytesMin + chunkBytesSpare
    }
  }
  return bytes
}

function finishChunk(writer: ByteWriter): Uint8Array {
  const body = writer.view()
  const bytes = new Uint8Array(frameBytes + body.length)
  bytes.set(body, frameBytes)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, body.length, true)
  view.setUint32(4, crc32c(body), true)
  writer.truncate(0)
  return bytes
}

function writeVersion(writer: ByteWriter, kv: KeyValue): void {
  writer.key(kv.key)
  writer.number(kv.modRevision)
  writer.number(kv.version)
  if (kv.version === 0) return
  writer.number(kv.createRevision)
  writer.number(kv.lease)
  writer.value(borrowValue(kv))
}

function readVersion(reader: ByteReader): KeyValue {
  const key = reader.key()
  const modRevision = reader.number()
  const version = reader.number()
  if (version === 0) return tombstone(key, modRevision)
  const createRevision = reader.number()
  const lease = reader.number()
  return { key, value: reader.view(), createRevision, modRevision, version, lease }
}

function restoreChunk(state: RestoreState, reader: ByteReader): void {
  const { store } = state
  const chunkKind = reader.byte()
  switch (chunkKind) {
    case chunkKinds.header: {
      const version = reader.number()
      assert(version > 0 && version <= formatVersion, 'a snapshot is of a format this program reads', {
        version,
        formatVersion
      })
      const revision = reader.number()
      store.restoreRevisions(revision, reader.number())
      return
    }
    case chunkKinds.leases:
      while (!reader.done) store.leases.grant(reader.number(), reader.number(), reader.number())
      return
    case chunkKinds.alarms:
      while (!reader.done) {
        const member = reader.key()
        const alarm = alarmTypes[reader.byte()]
        assert(alarm !== undefined, 'an alarm is of a type this program knows')
        store.alarms.raise(member, alarm)
      }
      return
    case chunkKinds.auth:
    case chunkKinds.users:
    case chunkKinds.roles:
      state.authRecords += restoreAuth(store.auth, chunkKind, reader)
      return
    case chunkKinds.base:
    case chunkKinds.changes:
      while (!reader.done) {
        restoreVersion(store, readVersion(reader), chunkKind === chunkKinds.changes)
        state.versions++
      }
      return
    case chunkKinds.end: {
      const versions = reader.number()
      assert(versions === state.versions, 'a snapshot has all its versions', { versions, found: state.versions })
      const authRecords = reader.done ? 0 : reader.number()
      assert(authRecords === state.authRecords, 'a snapshot has all its users and roles', {
        authParts: authRecords,
        found: state.authRecords
      })
      state.ended = true
      return
    }
    default:
      throw new RangeError(`unknown chunk ${chunkKind} in a snapshot`)
  }
}

function restoreAuth(
  auth: Auth,
  chunkKind: typeof chunkKinds.auth | typeof chunkKinds.users | typeof chunkKinds.roles,
  reader: ByteReader
): number {
  let records = 0
  while (!reader.done) {
    records++
    if (chunkKind === chunkKinds.auth) auth.restoreStatus(reader.byte() === 1, reader.number())
    else if (chunkKind === chunkKinds.users) auth.restoreUser(readUser(reader))
    else auth.restoreRole(readRole(reader))
  }
  return records
}

function restoreVersion(store: Mvcc, kv: KeyValue, inLog: boolean): void {
  store.leases.moveKey(kv.key, store.keyspace.current(kv.key)?.lease ?? 0, kv.lease)
  store.keyspace.restore(kv, inLog)
}
