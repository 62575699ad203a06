// This module defines trace records, which describe what happened in a cluster, and the trace file format.

export { ownershipOnlySuffix, summarizeJsonMessage, summarizeMessage, summaryLengthMax } from './digest.js'
export { redactSecret } from './discreet.js'
export { parseWatchEventSummary, type WatchEventSummary } from './event-text.js'
export { formatTraceLine, TraceError, TraceReader, traceVersion } from './file.js'
export { encodeMessageBatches } from './messages-line.js'
export { isElectionBatch, parseRaftSummary, type RaftMessageSummary } from './raft-text.js'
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
  TraceHeader,
  TraceRecord,
  VerdictRecord,
  WatchRecord
} from './record.js'
export { streamOf } from './stream-number.js'
export { matchesSearchTerms, parseSearchTerms } from './words.js'
