// The filter that rejects a request if its user is unauthenticated or lacks the permission.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import {
  type AuthorizationContext,
  type AuthorizationVerdict,
  decide,
  denialOf,
  resolveVerdict,
  verdictOf
} from '../authorization/authorizer.js'
import { isNoRelationshipError } from '../authorization/node/node-authorizer.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { Exchange, Filter } from './filter.js'

export function authorization({
  ctx,
  authorization
}: {
  ctx: ServerContext
  authorization: AuthorizationContext
}): Filter {
  function recordVerdict(
    { incoming: { auditRecord, isInternal }, attributes }: Exchange,
    user: User,
    verdict: AuthorizationVerdict
  ): StatusError | undefined {
    auditRecord?.annotate('authorization.k8s.io/decision', verdict.decision === 'allow' ? 'allow' : 'forbid')
    auditRecord?.annotate('authorization.k8s.io/reason', verdict.reason ?? '')
    if (verdict.decision === 'allow') return undefined
    const denial = denialOf(user, attributes, verdict)
    // Log the denial, because a component would otherwise retry forever with no visible cause.
    if (isInternal) ctx.log('component denied', { why: denial.message })
    return denial
  }
  function* enforceVerdict(
    exchange: Exchange,
    user: User,
    verdict: AuthorizationVerdict | Flow<AuthorizationVerdict>
  ): Flow<void> {
    let denial = recordVerdict(exchange, user, yield* resolveVerdict(verdict))
    if (denial !== undefined && isNoRelationshipError(denial)) {
      // Let the cache catch up, because the kubelet's pod may have just been created through another apiserver.
      yield* ask(ctx.self, freshTimeoutMs, 'fresh')
      denial = recordVerdict(exchange, user, yield* decide(authorization, user, exchange.attributes))
    }
    if (denial === undefined) return
    exchange.incoming.historyRecord?.recordDenial(exchange.attributes)
    throw denial
  }
  return {
    before(exchange) {
      const { user } = exchange.incoming
      if (user === undefined) throw errors.unauthorized()
      const verdict = verdictOf(authorization, user, exchange.attributes)
      if ('next' in verdict || verdict.decision !== 'allow') return enforceVerdict(exchange, user, verdict)
      recordVerdict(exchange, user, verdict)
    }
  }
}
