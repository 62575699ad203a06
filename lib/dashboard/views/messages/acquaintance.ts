// Summarizes one actor at one moment: its state and since when, its restarts, its latest log lines and its peers.

import type { ActorRecord, NoteRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'

export interface Acquaintance {
  readonly record: ActorRecord
  /** When the actor entered its current state (running, paused or down). */
  readonly sinceUs: number
  readonly restarts: number
  /** The actor's log records, newest first. */
  readonly notes: readonly NoteRecord[]
  /** The actors that it exchanged messages with, busiest first. */
  readonly partners: readonly Partner[]
}

export interface Partner {
  readonly address: string
  readonly sent: number
  readonly received: number
}

const notesMax = 6
const partnersMax = 8
const messagesMax = 20_000 // The maximum number of messages to scan per call.
const eventsUs = 600_000_000 // How far back to search for the actor's log records.

/** Returns undefined if the actor did not exist yet. Messages are counted over the preceding `spanUs`. */
export function acquaint(chronicle: Chronicle, address: string, us: number, spanUs: number): Acquaintance | undefined {
  const record = chronicle.actorAt(address, us)
  if (record === undefined) return undefined
  const states = chronicle.actorStates(address).filter(({ atUs }) => atUs <= us)
  const before = states.findLastIndex(({ state }) => state !== record.state)
  const restarts = states.filter(({ state }, at) => state !== 'down' && states[at - 1]?.state === 'down').length
  const notes = chronicle
    .eventsBetween(us - eventsUs, us)
    .filter((event): event is NoteRecord => event.what === 'note' && event.address === address)
  return {
    record,
    sinceUs: states[before + 1]?.atUs ?? record.atUs,
    restarts,
    notes: notes.slice(-notesMax).reverse(),
    partners: partnersOf(chronicle, address, us, spanUs)
  }
}

function partnersOf(chronicle: Chronicle, address: string, us: number, spanUs: number): Partner[] {
  const partners = new Map<string, { address: string; sent: number; received: number }>()
  const partner = (name: string) => {
    const found = partners.get(name) ?? { address: name, sent: 0, received: 0 }
    partners.set(name, found)
    return found
  }
  for (const { from, to } of chronicle.messagesBetween(us - spanUs, us).slice(-messagesMax)) {
    if (from === address) partner(to).sent++
    else if (to === address) partner(from).received++
  }
  return [...partners.values()].sort((a, b) => b.sent + b.received - a.sent - a.received).slice(0, partnersMax)
}

/** Formats the non-empty fields, such as "address 127.0.0.1, port 6443". */
export const fieldsInWords = (fields: Readonly<Record<string, unknown>>): string =>
  Object.entries(fields)
    .filter(([, value]) => value !== '' && value !== undefined)
    .map(([name, value]) => `${name} ${typeof value === 'object' ? JSON.stringify(value) : value}`)
    .join(', ')
