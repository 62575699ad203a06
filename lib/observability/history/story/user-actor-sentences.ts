// Describes the actors of a user's system (`kabuki/actors`), using only the facts that they publish and the lines that
// they log.

import { getOwn } from '../../../runtime/std/index.js'
import type { ActorRecord, NoteRecord, TraceRecord, VerdictRecord } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { describeActor, machineOf } from './wording.js'

/** A line that a user's actor logged, or a change in its published facts. */
export interface UserActorReport {
  readonly what: 'remark'
  readonly atUs: number
  readonly address: string
  readonly text: string
  readonly isLogged: boolean
}

/**
 * Checks the actor's kind instead of its name, so that a user's actor named "store" is not mistaken for kabuki's store.
 */
export const isUserActor = (record: { readonly actor: string } | undefined): boolean =>
  record?.actor.startsWith('own:') === true

/**
 * Returns whether the record is a message to or from a supervisor or a disk. These are internal to the runtime and
 * would clutter the user's messages.
 */
export const isRuntimeMessage = (record: TraceRecord): boolean =>
  record.what === 'message' &&
  [record.from, record.to].some(address => machineOf(address) === 'root' || address.includes(':'))

/**
 * Reports only the lines that the actor logged itself. Its other log records come from the runtime, such as operations
 * for the checker and exit reasons.
 */
export const reportsFromLog = ({ atUs, address, event, fields }: NoteRecord): UserActorReport[] =>
  event === 'log'
    ? [{ what: 'remark', atUs, address, text: `${describeActor(address)}: ${fields.text}`, isLogged: true }]
    : []

/**
 * Reports the actor's facts if a non-numeric one changed. Numbers are usually counters, which change too often to
 * report. The machine list displays them.
 */
export function reportsFromFacts(
  { atUs, address, facts }: ActorRecord,
  before: ActorRecord | undefined
): UserActorReport[] {
  const isNew = ([name, value]: [string, unknown]): boolean =>
    typeof value !== 'number' && value !== getOwn(before?.facts, name)
  if (!Object.entries(facts).some(isNew)) return []
  return [
    { what: 'remark', atUs, address, text: `${describeActor(address)} reports ${formatFacts(facts)}`, isLogged: false }
  ]
}

/** Formats facts as a list, for example "role primary, holder –". */
export const formatFacts = (facts: ActorRecord['facts']): string =>
  Object.entries(facts)
    .map(([name, value]) => `${name} ${value === '' ? '–' : value}`)
    .join(', ')

/** Returns the first violation of a guarantee or rule up to the given time. */
export const verdictAt = ({ events }: ClusterHistory, us: number): VerdictRecord | undefined =>
  events.find((event): event is VerdictRecord => event.what === 'verdict' && event.atUs <= us)
