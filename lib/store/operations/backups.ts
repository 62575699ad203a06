// Holds the backups that an experiment's steps have saved. They are kept in memory, so they end with the cluster.

import { ask, type Flow, type Outcome, type Ref } from '../../runtime/actor/index.js'
import { isSnapshotError, readSnapshotChunks, type SnapshotContent, type StoreMemberProtocol } from '../member/index.js'

export interface FreshSnapshot {
  readonly member: string
  readonly index: number
}

/** An experiment may save this many backups. The oldest one makes room for those of the next experiment. */
export const backupsMax = 10
const freshTimeoutMs = 60_000 // The member writes its whole state to disk before it replies.
const chunkTimeoutMs = 15_000

/** Asks the members in turn. The snapshot contains every write that was acknowledged before this call. */
export function* takeSnapshot(members: readonly string[]): Flow<FreshSnapshot | string> {
  let problem = 'no member runs'
  for (const member of members) {
    const reply = yield* ask(member as Ref<StoreMemberProtocol>, freshTimeoutMs, 'freshSnapshot')
    if (reply.ok) return { member, index: reply.value.index }
    problem = `${member}: ${reply.error.code}, ${reply.error.detail}`
  }
  return `no member of the store can give a snapshot (${problem})`
}

/** A request for offset 0 gets the newest snapshot, and the reply has its index. */
export function* readSnapshotPart(
  { member, index }: FreshSnapshot,
  offset: number
): Flow<Outcome<ReturnType<StoreMemberProtocol['snapshotPart']>>> {
  return yield* ask(member as Ref<StoreMemberProtocol>, chunkTimeoutMs, 'snapshotPart', { index, offset })
}

export class Backups {
  readonly #chunks = new Map<string, Uint8Array[]>()

  /** Returns a new copy of the backup's state, or the reason why there is none. */
  read(name: string): SnapshotContent | string {
    const chunks = this.#chunks.get(name)
    if (chunks === undefined) return `there is no backup ${name}: save it in an earlier step`
    const content = readSnapshotChunks(chunks)
    return isSnapshotError(content) ? `the backup ${name} cannot be restored: ${content.reason}` : content
  }

  /** Returns the reason if no backup could be taken. */
  *save(name: string, members: readonly string[]): Flow<string | undefined> {
    const fresh = yield* takeSnapshot(members)
    if (typeof fresh === 'string') return fresh
    const chunks: Uint8Array[] = []
    let { index } = fresh
    for (let offset = 0, fileBytes = 1; offset < fileBytes;) {
      const part = yield* readSnapshotPart({ ...fresh, index }, offset)
      if (!part.ok) return `${fresh.member}: ${part.error.code}, ${part.error.detail}`
      if (part.value.bytes.length === 0) return 'the snapshot ends too early'
      chunks.push(part.value.bytes)
      offset += part.value.bytes.length
      index = part.value.index
      fileBytes = part.value.fileBytes
    }
    this.#chunks.delete(name)
    this.#chunks.set(name, chunks)
    const [oldest = ''] = this.#chunks.keys()
    if (this.#chunks.size > backupsMax) this.#chunks.delete(oldest)
    return undefined
  }
}
