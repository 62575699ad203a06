// Builds the notifications that other actors receive when an actor exits, in the order in which they are sent. It does
// no I/O.

import type { Failure } from './actor-definition.js'
import type { ActorEntry } from './dispatcher-state-per-actor.js'
import { downNotice, type Effect, type Envelope, failureFor, isPort } from './envelope.js'

export function exitNotifications(entry: ActorEntry, reason: string): Envelope[] {
  const { cell, children, monitoredBy } = entry
  const detail = `${cell.address}: ${reason}`
  const stop = (child: string): Envelope => ({
    ...downNotice(cell.address, child, `parent ended: ${reason}`),
    kind: 'stop'
  })
  return [
    ...(cell.abortOpenRequests(reason) as Envelope[]),
    ...(entry.blockedEffects ?? []).flatMap(effect => abortBlockedEffect(effect, detail)),
    ...entry.mailbox.drain().flatMap(envelope => failUnhandledRequest(envelope, detail)),
    ...[...children].filter(child => !isPort(child)).map(stop),
    ...[...monitoredBy].map(watcher => downNotice(cell.address, watcher, reason))
  ]
}

/**
 * Handles an effect of a turn that was waiting for its save: responses become failures, and cancellations are still
 * sent.
 */
function abortBlockedEffect(effect: Effect, detail: string): Envelope[] {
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
function failUnhandledRequest(envelope: Envelope, detail: string): Envelope[] {
  const error: Failure = { code: 'down', definite: true, detail }
  return envelope.kind === 'ask' || envelope.kind === 'open' ? [failureFor(envelope, error)] : []
}
