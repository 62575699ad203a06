// Writes random write-ahead logs for tests, and runs recovery on them.

import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  type WalBatch,
  type WalDamaged,
  type WalEntry,
  type WalIdentity,
  type WalIncompatible,
  type WalRecovered,
  WalRecovery,
  type WalSegment,
  WalWriter
} from '../../../../lib/store/wal/index.js'

export const identity = { clusterId: 'cluster-a', memberId: 'control-0' }
export const verdictOf = (
  segments: readonly WalSegment[],
  owner: WalIdentity = identity
): WalRecovered | WalDamaged | WalIncompatible => {
  const recovery = new WalRecovery(owner)
  for (const segment of segments) recovery.add(segment)
  return recovery.finish()
}

/** Recovers the segments, and throws if they belong to another member or cluster, or have a newer format. */
export const recover = (segments: readonly WalSegment[], owner?: WalIdentity): WalRecovered | WalDamaged => {
  const verdict = verdictOf(segments, owner)
  if (verdict.verdict === 'foreign') throw new Error(verdict.reason)
  return verdict
}

/** An in-memory disk whose segments have a fixed length and are prefilled with zeros. */
export class FakeDisk {
  readonly segments = new Map<number, Uint8Array>()
  readonly ends: { sequence: number; end: number }[] = []
  readonly #length: number
  constructor(length = 64 << 10) {
    this.#length = length
  }
  save({ sequence, offset, bytes }: { sequence: number; offset: number; bytes: Uint8Array }): void {
    const segment = this.segments.get(sequence) ?? new Uint8Array(this.#length)
    this.segments.set(sequence, segment)
    segment.set(bytes, offset)
    this.ends.push({ sequence, end: offset + bytes.length })
  }
  list(): { sequence: number; bytes: Uint8Array }[] {
    return [...this.segments].map(([sequence, bytes]) => ({ sequence, bytes }))
  }
  /**
   * Returns the segments, with `change` applied to a copy of one of them. If `keepLater` is false, the segments after
   * it are dropped.
   */
  with(sequence: number, change: (bytes: Uint8Array) => Uint8Array, keepLater = true): WalSegment[] {
    return this.list()
      .filter(segment => keepLater || segment.sequence <= sequence)
      .map(segment => (segment.sequence === sequence ? { sequence, bytes: change(segment.bytes.slice()) } : segment))
  }
}

function randomBytes(random: Random, length: number): Uint8Array {
  const bytes = new Uint8Array(length)
  for (let at = 0; at < length; at++) bytes[at] = integerBelow(random, 256)
  return bytes
}

/** Generates the batches that a Raft member may save: appends, overwrites of the tail, votes and snapshots. */
export class BatchGenerator {
  readonly random: Random
  state: { entries: WalEntry[]; hardState: WalBatch['hardState']; snapshot: WalBatch['snapshot'] } = {
    entries: [],
    hardState: undefined,
    snapshot: undefined
  }
  term = 1
  commit = 0
  constructor(seed: number) {
    this.random = seededRandom(seed)
  }
  batch(dataMax: number): WalBatch {
    const { random, state } = this
    const base = state.snapshot?.index ?? 0
    const lastIndex = base + state.entries.length
    let next = lastIndex + 1
    if (random() < 0.2 && lastIndex > this.commit) {
      this.term++
      next = this.commit + 1 + integerBelow(random, lastIndex - this.commit)
    }
    const count = 1 + integerBelow(random, 4)
    const entries = Array.from({ length: count }, (_, i): WalEntry => {
      const kind = random() < 0.1 ? 'config' : 'normal'
      return { index: next + i, term: this.term, kind, data: randomBytes(random, integerBelow(random, dataMax)) }
    })
    state.entries = [...state.entries.slice(0, next - 1 - base), ...entries]
    this.commit = Math.max(this.commit, random() < 0.5 ? next - 1 : this.commit)
    const hardState =
      random() < 0.6 ? { term: this.term, vote: random() < 0.5 ? null : 'control-1', commit: this.commit } : undefined
    if (hardState !== undefined) state.hardState = hardState
    const batch = { entries, hardState, snapshot: random() < 0.15 ? this.#snapshot() : undefined }
    return batch
  }
  #snapshot(): WalBatch['snapshot'] {
    const { state } = this
    const covered = state.entries.find(entry => entry.index === this.commit)
    if (covered === undefined || state.entries.some(entry => entry.index > this.commit) === false) return undefined
    state.snapshot = { index: covered.index, term: covered.term, fileName: `snapshot-${covered.index}` }
    state.entries = state.entries.filter(entry => entry.index > covered.index)
    return state.snapshot
  }
}

interface Log {
  readonly disk: FakeDisk
  readonly writer: WalWriter
  /** The state at index n is the one that recovery must return after n batches. */
  readonly states: BatchGenerator['state'][]
}

export function writeRandomLog(
  seed: number,
  batches: number,
  dataMax: number,
  segmentBytesMax: number,
  length?: number
): Log {
  const generator = new BatchGenerator(seed)
  const disk = new FakeDisk(length)
  const writer = new WalWriter({ ...identity, segmentBytesMax })
  const states = [structuredClone(generator.state)]
  for (let i = 0; i < batches; i++) {
    disk.save(writer.encode(generator.batch(dataMax)))
    states.push(structuredClone(generator.state))
  }
  return { disk, writer, states }
}

export const matchesState = (
  recovered: WalRecovered | WalDamaged,
  state: BatchGenerator['state'] | undefined
): boolean =>
  recovered.verdict !== 'damaged' &&
  state !== undefined &&
  JSON.stringify(toComparable(recovered)) === JSON.stringify(toComparable(state))

const toComparable = ({ entries, hardState, snapshot }: Pick<WalRecovered, 'entries' | 'hardState' | 'snapshot'>) => ({
  entries: entries.map(({ index, term, kind, data }) => ({
    index,
    term,
    kind,
    data: Buffer.from(data).toString('latin1')
  })),
  hardState: hardState ?? null,
  snapshot: snapshot ?? null
})
