// Measuring: what a request took, for /metrics: one that is answered, and one that stays, as a watch or a log does.

import type { Flow } from '../../../runtime/actor/index.js'
import { StatusError } from '../../object/index.js'
import type { Parts } from '../assembly.js'
import type { Call } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import { type Answer, gathered } from '../request/replies.js'

export function* measured({ ctx, metrics, audit }: Parts, incoming: Incoming, answering: Flow<Answer>): Flow<Answer> {
  const startMs = ctx.nowMs
  metrics.inflight(incoming, 1, startMs)
  try {
    const answered = yield* answering
    // Messages have no pieces, and the audit log reads what it keeps.
    const isWhole = incoming.inside || incoming.audited?.wants('RequestResponse')
    const answer = isWhole ? { ...answered, reply: yield* gathered(answered.reply) } : answered
    incoming.audited?.answers(answer.reply)
    if (audit !== undefined && !incoming.inside) yield* audit.settled()
    if (answer.asked !== undefined) metrics.request(incoming, answer.asked, answer.reply.status, ctx.nowMs - startMs)
    return answer
  } finally {
    metrics.inflight(incoming, -1, ctx.nowMs)
  }
}

export function* measuredStay({ ctx, metrics }: Parts, incoming: Incoming, { target }: Call, stay: Flow<void>): Flow<void> {
  const startMs = ctx.nowMs
  let code = 200
  metrics.long(incoming, target, 1)
  if (incoming.inside) incoming.audited?.begins(code)
  try {
    yield* stay
  } catch (error) {
    code = error instanceof StatusError ? error.code : 500
    throw error
  } finally {
    metrics.long(incoming, target, -1)
    if (code === 200) incoming.audited?.over() // Else whoever caught it says what was answered.
    metrics.request(incoming, target, code, ctx.nowMs - startMs)
  }
}
