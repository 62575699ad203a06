// The filter that rejects a request if its user is unauthenticated or lacks the permission.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import { type Authorizing, awaited, decide, denialOf, type Verdict, verdictOf } from '../authorization/authorizer.js'
import { mayBeRelated } from '../authorization/node/node-authorizer.js'
import type { ServerContext } from '../context/context.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import type { Exchange, Filter } from './filter.js'

export function authorization({ ctx, authorization }: { ctx: ServerContext; authorization: Authorizing }): Filter {
  function judged({ incoming: { audited, inside }, attributes }: Exchange, user: User, verdict: Verdict): StatusError | undefined {
    audited?.annotate('authorization.k8s.io/decision', verdict.decision === 'allow' ? 'allow' : 'forbid')
    audited?.annotate('authorization.k8s.io/reason', verdict.reason ?? '')
    if (verdict.decision === 'allow') return undefined
    const denial = denialOf(user, attributes, verdict)
    // Log the denial, because a component would otherwise retry forever with no visible cause.
    if (inside) ctx.log('component denied', { why: denial.message })
    return denial
  }
  function* settle(exchange: Exchange, user: User, verdict: Verdict | Flow<Verdict>): Flow<void> {
    let denial = judged(exchange, user, yield* awaited(verdict))
    if (denial !== undefined && mayBeRelated(denial)) {
      // Let the cache catch up, because the kubelet's pod may have just been created through another apiserver.
      yield* ask(ctx.self, freshTimeoutMs, 'fresh')
      denial = judged(exchange, user, yield* decide(authorization, user, exchange.attributes))
    }
    if (denial === undefined) return
    exchange.incoming.record?.lacks(exchange.attributes)
    throw denial
  }
  return {
    before(exchange) {
      const { user } = exchange.incoming
      if (user === undefined) throw errors.unauthorized()
      const verdict = verdictOf(authorization, user, exchange.attributes)
      if ('next' in verdict || verdict.decision !== 'allow') return settle(exchange, user, verdict)
      judged(exchange, user, verdict)
    }
  }
}
