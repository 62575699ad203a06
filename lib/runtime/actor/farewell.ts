// Builds the notifications that other actors receive when an actor exits, in the order in which they are sent. It does no I/O.

import type { Failure } from './contract.js'
import { downNotice, type Effect, type Envelope, failureFor, isPort } from './envelope.js'
import type { Member } from './member.js'

export function farewell(member: Member, reason: string): Envelope[] {
  const { cell, children, watchers } = member
  const detail = `${cell.address}: ${reason}`
  const stop = (child: string): Envelope => ({ ...downNotice(cell.address, child, `parent ended: ${reason}`), kind: 'stop' })
  return [
    ...(cell.epitaph(reason) as Envelope[]),
    ...(member.blocked ?? []).flatMap(effect => unsaid(effect, detail)),
    ...member.mailbox.drain().flatMap(envelope => unheard(envelope, detail)),
    ...[...children].filter(child => !isPort(child)).map(stop),
    ...[...watchers].map(watcher => downNotice(cell.address, watcher, reason))
  ]
}

/** Handles an effect of a turn that was waiting for its save: responses become failures, and cancellations are still sent. */
function unsaid(effect: Effect, detail: string): Envelope[] {
  switch (effect.kind) {
    case 'cancel':
      return [effect]
    case 'answer':
    case 'failure':
    case 'end':
      return [{ ...effect, kind: 'failure', body: { code: 'down', definite: false, detail }, count: 0 }]
    default:
      return []
  }
}

/** Fails a request that was still in the mailbox. The failure is definite, because handling never began. */
function unheard(envelope: Envelope, detail: string): Envelope[] {
  const error: Failure = { code: 'down', definite: true, detail }
  return envelope.kind === 'ask' || envelope.kind === 'open' ? [failureFor(envelope, error)] : []
}
