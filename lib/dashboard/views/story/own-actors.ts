// Describes the actors of a user's system (`kabuki/actors`), using only the state that they show and the lines that they log.

import { getOwn } from '../../../runtime/std/index.js'
import type { ActorRecord, NoteRecord, TraceRecord, VerdictRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { machineOf, spoken } from '../naming.js'

/** What a user's actor logged, or what it shows from now on. */
export interface Remark {
  readonly what: 'remark'
  readonly atUs: number
  readonly address: string
  readonly text: string
  readonly isLogged: boolean
}

/** By its kind, so that a user's `store` is not taken for ours. */
export const isOwn = (record: { readonly actor: string } | undefined): boolean => record?.actor.startsWith('own:') === true

/** What supervisors and disks say is the runtime's business, and would stand between a user's messages. */
export const isOfRuntime = (record: TraceRecord): boolean =>
  record.what === 'message' && [record.from, record.to].some(address => machineOf(address) === 'root' || address.includes(':'))

/** Its other notes are the runtime's: operations for the checker, and the reason of a death. */
export const remarksOfNote = ({ atUs, address, event, fields }: NoteRecord): Remark[] =>
  event === 'log' ? [{ what: 'remark', atUs, address, text: `${spoken(address)}: ${fields.text}`, isLogged: true }] : []

/** Numbers mostly count, and change too often to be told. The stage has them. */
export function remarksOfFacts({ atUs, address, facts }: ActorRecord, before: ActorRecord | undefined): Remark[] {
  const isNew = ([name, value]: [string, unknown]): boolean => typeof value !== 'number' && value !== getOwn(before?.facts, name)
  if (!Object.entries(facts).some(isNew)) return []
  return [{ what: 'remark', atUs, address, text: `${spoken(address)} reports ${factsInWords(facts)}`, isLogged: false }]
}

/** `role primary, holder –` */
export const factsInWords = (facts: ActorRecord['facts']): string =>
  Object.entries(facts)
    .map(([name, value]) => `${name} ${value === '' ? '–' : value}`)
    .join(', ')

/** The first promise or rule that was broken by then. */
export const verdictAt = ({ events }: Chronicle, us: number): VerdictRecord | undefined =>
  events.find((event): event is VerdictRecord => event.what === 'verdict' && event.atUs <= us)
