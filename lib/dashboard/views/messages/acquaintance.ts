// Summarizes one actor at one moment: its state and since when, its restarts, its latest log lines and its peers.

import type { ActorRecord, NoteRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'

export interface Acquaintance {
  readonly record: ActorRecord
  /** Since when it is running, paused or down. */
  readonly sinceUs: number
  readonly restarts: number
  /** The newest first. */
  readonly notes: readonly NoteRecord[]
  /** Those it talks to most first. */
  readonly partners: readonly Partner[]
}

export interface Partner {
  readonly address: string
  readonly sent: number
  readonly received: number
}

const notesMax = 6
const partnersMax = 8
const messagesMax = 20_000 // Looked through at a time.
const eventsUs = 600_000_000 // How far back its notes are looked for.

/** Undefined: it was not there yet. `spanUs`: of how long whom it talked to is counted. */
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

/** `address 127.0.0.1, port 6443` */
export const fieldsInWords = (fields: Readonly<Record<string, unknown>>): string =>
  Object.entries(fields)
    .filter(([, value]) => value !== '' && value !== undefined)
    .map(([name, value]) => `${name} ${typeof value === 'object' ? JSON.stringify(value) : value}`)
    .join(', ')
