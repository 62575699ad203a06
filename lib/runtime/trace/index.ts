// This module defines trace records, which describe what happened in a cluster, and the trace file format. Its
// `redaction` decides what traces, sites and reports leave out. It goes by where a text comes from, and never searches
// for the values of Secrets.

export { readClockMs, thinClockRecords } from './clock-records.js'
export { formatTraceLine, TraceError, TraceReader, traceVersion } from './file-format.js'
export type {
  ActionEntry,
  Attribution,
  CacheCause,
  Cause,
  ComponentEntry,
  DecisionEntry,
  FaultEffect,
  FaultEntry,
  FaultStrength,
  HistoryEntry,
  HistoryRecord,
  HistoryTier,
  HoldEntry,
  MissingContainerCause,
  RequestCause,
  RestoreEntry,
  ServiceCause,
  SilenceCause,
  StallEntry,
  WriteEntry,
  WriteId
} from './history-entry.js'
export { encodeMessageBatches } from './message-batch.js'
export { summarizeJsonMessage, summarizeMessage, summaryLengthMax } from './message-summary.js'
export { isElectionBatch, parseRaftSummary, type RaftMessageSummary } from './raft-summary.js'
export type {
  ActionRecord,
  ActorRecord,
  CallsRecord,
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
export { concealOutput } from './redaction/kubelet-messages.js'
export { concealContainerText, needsRedaction, redactObject } from './redaction/objects.js'
export { hiddenText, hide, hidePrivateText, markPrivate, revealPrivateText } from './redaction/private-text.js'
export { redactRecord } from './redaction/records.js'
export { matchesSearchTerms, parseSearchTerms } from './search-terms.js'
export { streamOf } from './stream-number-of-message.js'
export { parseWatchEventSummary } from './watch-event-summary.js'
