// The rows of a sequence diagram, as plain data.

import type { FactChange } from './published-state-changes.js'

export type SequenceRow = MessageRow | FoldRow | ActorRow | FaultRow

interface Row {
  /** Stays the same when the diagram shows more or fewer rows. */
  readonly key: string
  readonly atUs: number
}

/** One message, or equal messages that an actor sends to several others at once. */
export interface MessageRow extends Row {
  readonly what: 'message'
  readonly from: string
  readonly to: readonly { readonly address: string; readonly isLost: boolean }[]
  /** A response has the type of its request. */
  readonly type: string
  readonly role: 'request' | 'response' | 'error'
  readonly text: string
  /** A delayed message has one row where it leaves and one where it arrives. */
  readonly delay?: { readonly us: number; readonly end: 'leaves' | 'arrives' }
  /** The receiver's state changed right after this message. */
  readonly hasEffect: boolean
}

/** Consecutive messages that repeat earlier ones and change nothing. */
export interface FoldRow extends Row {
  readonly what: 'fold'
  readonly rows: readonly MessageRow[]
}

export interface ActorRow extends Row {
  readonly what: 'actor'
  readonly address: string
  readonly event: 'starts' | 'restarts' | 'changes' | 'down' | 'paused' | 'resumes' | 'logs' | 'receives'
  readonly text: string
  /** After a restart, these compare the new state with the state before the crash. */
  readonly changes: readonly FactChange[]
}

export interface FaultRow extends Row {
  readonly what: 'fault'
  readonly text: string
  readonly isHarm: boolean
}

/** Returns the actors whose lanes the row touches. */
export function actorsOf(row: SequenceRow): string[] {
  if (row.what === 'fold') return [...new Set(row.rows.flatMap(actorsOf))]
  if (row.what === 'message') return [row.from, ...row.to.map(({ address }) => address)]
  return row.what === 'actor' ? [row.address] : []
}
