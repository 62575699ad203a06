// This module defines trace records, which describe what happened in a cluster, and the trace file format.

export { digest, digestLengthMax, literalDigest, tiedMark } from './digest.js'
export { discreet } from './discreet.js'
export { readEventText, type ToldEvents } from './event-text.js'
export { TraceError, TraceReader, traceLine, traceVersion } from './file.js'
export { messagesText } from './messages-line.js'
export { isOfElection, type RaftWords, readRaftText } from './raft-text.js'
export type {
  ActionRecord,
  ActorRecord,
  ClockRecord,
  DetailRecord,
  GapRecord,
  LoadRecord,
  MessageRecord,
  NetworkRecord,
  NoteRecord,
  ObjectRecord,
  TracedObject,
  TraceHead,
  TraceRecord,
  VerdictRecord,
  WatchRecord
} from './record.js'
export { streamOf } from './stream-number.js'
export { hasWords, wordsOf } from './words.js'
