// Forwards requests to the leader. A failed request is never retried here, because it may have taken effect.

import { type Flow, type Outcome, propagateFailure, type Rejection } from '../../../runtime/actor/index.js'
import type { MemberRef } from '../context.js'
import { noLeaderKnown } from '../rejections.js'
import type { RaftView } from './read-only-raft-interface.js'

export function* forwardToLeader<V>(
  { leader }: RaftView,
  send: (leader: MemberRef) => Flow<Outcome<V>>
): Flow<V | Rejection> {
  if (leader === null) return noLeaderKnown()
  const outcome = yield* send(leader as MemberRef)
  return relay(outcome)
}

/** Turns the outcome of a request into a handler's own result. An indefinite failure stays indefinite. */
export const relay = <V>(outcome: Outcome<V>): V | Rejection =>
  outcome.ok ? outcome.value : propagateFailure(outcome.error)
