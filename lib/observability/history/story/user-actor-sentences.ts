// Describes the actors of a user's system (`kabuki/actors`), using only the facts that they publish and the lines that
// they log.

import { getOwn } from '../../../runtime/std/index.js'
import type { ActorRecord, TraceRecord, VerdictRecord } from '../../../runtime/trace/index.js'
import type { ClusterHistory, EventRecord } from '../cluster/index.js'
import type { Sentence } from './sentence.js'
import { describeActor, machineOf } from './wording.js'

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

const reportsByHistory = new WeakMap<ClusterHistory, { changeCount: number; reports: readonly Sentence[] }>()

/** Returns the violations that checkers have reported, and what the user's actors have logged and published. */
export function reportsIn(history: ClusterHistory): readonly Sentence[] {
  const { changeCount } = history
  const known = reportsByHistory.get(history)
  if (known?.changeCount === changeCount) return known.reports
  const actors = history.actorsAt(history.untilUs).filter(isUserActor)
  const addresses = new Set(actors.map(({ address }) => address))
  const reports = [
    ...history.events.flatMap(event => reportOfEvent(event, addresses) ?? []),
    ...actors.flatMap(({ address }) => reportsOfFacts(history.actorStates(address)))
  ]
  reportsByHistory.set(history, { changeCount, reports })
  return reports
}

const report = (atUs: number, tone: Sentence['tone'], subject: string, text: string): Sentence => ({
  atUs,
  tone,
  subject,
  text,
  after: '',
  sinceUs: undefined,
  records: []
})

/** An actor's other log records come from the runtime, such as operations for the checker and exit reasons. */
function reportOfEvent(event: EventRecord, userActors: ReadonlySet<string>): Sentence | undefined {
  if (event.what === 'verdict') return report(event.atUs, 'broken', '', `Violation: ${event.guarantee}`)
  if (event.what !== 'note' || event.event !== 'log' || !userActors.has(event.address)) return undefined
  return report(event.atUs, 'plain', event.address, `${describeActor(event.address)}: ${event.fields.text}`)
}

/**
 * Reports an actor's facts when a non-numeric one is new. Numbers are usually counters, which change too often to
 * report. The machine list displays them.
 */
function reportsOfFacts(states: readonly ActorRecord[]): Sentence[] {
  return states.flatMap(({ atUs, address, facts }, index) => {
    const isNew = ([name, value]: [string, unknown]): boolean =>
      typeof value !== 'number' && value !== getOwn(states[index - 1]?.facts, name)
    if (!Object.entries(facts).some(isNew)) return []
    return report(atUs, 'soft', address, `${describeActor(address)} reports ${formatFacts(facts)}`)
  })
}

/** Formats facts as a list, for example "role primary, holder –". */
export const formatFacts = (facts: ActorRecord['facts']): string =>
  Object.entries(facts)
    .map(([name, value]) => `${name} ${value === '' ? '–' : value}`)
    .join(', ')

/** Returns the first violation of a guarantee or rule up to the given time. */
export const verdictAt = ({ events }: ClusterHistory, us: number): VerdictRecord | undefined =>
  events.find((event): event is VerdictRecord => event.what === 'verdict' && event.atUs <= us)
