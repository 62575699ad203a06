// The store's guarantees, each identified by the sentence that states it. A violation names one, and shows the smallest part of the history
// that contradicts it.

import { authGuarantees } from './auth/guarantee.js'
import { leaseGuarantees } from './lease/guarantee.js'

export const guarantees = {
  ...leaseGuarantees,
  ...authGuarantees,
  linearizable: 'every operation takes effect at one instant between its invocation and its return',
  realTime: 'a response is at least as new as every response returned before its request was sent',
  uniqueRevision: 'every write has a unique revision',
  values: 'a response matches the result of applying all writes up to its revision in order',
  atMostOnce: 'a write takes effect at most once',
  refusedIsNothing: 'a request that is definitely rejected never takes effect',
  noInvention: 'every value that is read was written by a client',
  noLostWrite: 'an acknowledged write is never lost or changed',
  compactedOnlyIfAsked: 'only revisions below a requested compaction are rejected as compacted',
  future: 'an acknowledged revision is never rejected as a future revision',
  serializableForward: 'a client’s serializable reads from one member never go back in time',
  watchOrdered: 'ordered: a watch delivers events in revision order',
  watchUnique: 'unique: a watch delivers each event only once',
  watchAtomic: 'atomic: a watch delivers all events of a revision together',
  watchReliable: 'reliable: a watch skips no event in its range between two events that it delivers',
  watchResumable: 'resumable: a watch delivers every event in its range from its start revision, and none before it',
  watchBookmarkable: 'bookmarkable: a watch reports a revision only after it has sent all events up to it',
  watchFiltered: 'filtered: a watch delivers nothing outside its range',
  watchTrue: 'accurate: a watch delivers only events that happened, unchanged',
  watchPrev: 'prevKV: on request, a watch delivers the previous value unless it was compacted',
  watchCreated: 'created or modified: an event’s createRevision and version match the history of its key',
  watchCaughtUp: 'an open watch catches up when there are no faults',
  agreement: 'all members report the same history',
  equalStates: 'members that have caught up have identical state',
  logMatching: 'log matching: logs that share an entry’s index and term are identical up to that entry',
  leaderCompleteness: 'leader completeness: a committed entry is in the log of every later leader',
  committedSame: 'state machine safety: all members commit the same entry at a given index',
  oneLeader: 'a term has at most one leader',
  removedStops: 'a removed member learns of its removal, stops, and never leads again',
  noDamage: 'a log is reported as damaged only if its disk was corrupted',
  noFailure: 'no member fails with an internal error',
  majority: 'once a majority has healed, its members accept writes within the time limit, even without the others',
  recovery: 'after all faults end, every member accepts writes within the time limit'
} as const

export type Guarantee = (typeof guarantees)[keyof typeof guarantees]

export interface Violation {
  readonly guarantee: Guarantee
  readonly excerpt: string
}

export const violation = (guarantee: Guarantee, excerpt: string): Violation => ({ guarantee, excerpt })

/** The first few violations are enough. */
export const violationsMax = 20
