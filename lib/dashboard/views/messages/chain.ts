// Finds the causal chain of a message: everything that led to it and everything that it caused.

import type { MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { isOfPage } from '../short-names.js'
import { apiCallOf, keyOfCall } from './api-call.js'
import { revisionsTold, revisionWritten, writeOf } from './revisions.js'

export interface Chain {
  readonly chosen: MessageRecord
  /** The messages in the order in which they were handled, including the selected one. */
  readonly messages: readonly MessageRecord[]
  readonly ids: ReadonlySet<number>
  /** False if the chain was truncated because it is too long. */
  readonly isWhole: boolean
}

const causesMax = 400
const afterMax = 20_000
const silenceUsMax = 5_000_000 // The search ends if the chain has no further message for this long.
const passesMax = 4

/** Returns undefined if the message is no longer in the history. */
export function chainOf(chronicle: Chronicle, id: number): Chain | undefined {
  const chosen = chronicle.message(id)
  if (chosen === undefined) return undefined
  const causes = causesOf(chronicle, chosen)
  const { came, isWhole } = consequencesOf(chronicle, chosen)
  const messages = [...causes.reverse(), ...came]
  return { chosen, messages, ids: new Set(messages.map(message => message.id)), isWhole }
}

/** Returns the message's causes, starting with the direct one. */
function causesOf(chronicle: Chronicle, chosen: MessageRecord): MessageRecord[] {
  const causes: MessageRecord[] = []
  const seen = new Set([chosen.id])
  let about = ''
  for (let message: MessageRecord | undefined = chosen; message !== undefined && causes.length < causesMax; ) {
    const call = apiCallOf(message)
    if (call !== undefined && call.name !== '') about = keyOfCall(call)
    const revisions = revisionsTold(message)
    const write: MessageRecord | undefined = revisions && writeOf(chronicle, revisions, message.atUs, about)
    message = write ?? chronicle.message(message.cause)
    if (message === undefined || seen.has(message.id)) break
    seen.add(message.id)
    causes.push(message)
  }
  return causes
}

interface Consequences {
  readonly came: readonly MessageRecord[]
  readonly isWhole: boolean
}

/**
 * A watch may report a write before the writer gets its response. A single pass would miss that event, so the scan
 * repeats while it finds new revisions.
 */
function consequencesOf(chronicle: Chronicle, chosen: MessageRecord): Consequences {
  const revisions = new Set<number>()
  let found: Consequences = { came: [chosen], isWhole: true }
  for (let pass = 0, known = -1; pass < passesMax && revisions.size > known; pass++) {
    known = revisions.size
    found = passOf(chronicle, chosen, revisions)
  }
  return found
}

function passOf(chronicle: Chronicle, chosen: MessageRecord, revisions: Set<number>): Consequences {
  const { messages } = chronicle
  const came = [chosen]
  const ids = new Set([chosen.id])
  let lastUs = chosen.atUs
  for (let at = chronicle.placeOf(chosen.atUs - 1); at < messages.length; at++) {
    const message = messages[at] as MessageRecord
    if (message.atUs - lastUs > silenceUsMax) break
    if (ids.has(message.id) || !comesOf(message, ids, revisions)) continue
    if (came.length === afterMax) return { came, isWhole: false }
    ids.add(message.id)
    came.push(message)
    lastUs = message.atUs
    const revision = revisionWritten(message)
    if (revision !== undefined) revisions.add(revision)
  }
  return { came, isWhole: true }
}

function comesOf(message: MessageRecord, ids: ReadonlySet<number>, revisions: ReadonlySet<number>): boolean {
  if (isOfPage(message)) return false
  const told = revisionsTold(message)
  if (told === undefined) return ids.has(message.cause)
  for (let revision = told.first; revision <= told.last; revision++) if (revisions.has(revision)) return true
  return false
}
