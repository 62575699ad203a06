// This module encodes and recovers Raft's write-ahead log (WAL). It performs no I/O. The caller writes the bytes and
// reads the segments.

export type { WalEntry, WalIdentity } from './format.js'
export { clusterIdOf, sectorBytes, segmentHeaderBytes } from './format.js'
export { type WalDamaged, type WalIncompatible, type WalRecovered, WalRecovery, type WalSegment } from './recover.js'
export {
  emptyTail,
  removableSegments,
  type WalBatch,
  type WalSave,
  WalWriter,
  type WalWriterOptions
} from './writer.js'
