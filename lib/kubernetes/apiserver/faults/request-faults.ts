// The filter that injects faults into requests. It can reject, delay or hold a request, drop its response, or serve a
// stale list.
//
// It wraps the verb handler and runs after authorization. A rule therefore counts only requests that would have been
// served, and the audit log and the metrics show the response that the client received. Errors use upstream's codes,
// reasons and headers.

import { type Flow, open } from '../../../runtime/actor/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import { denialOf } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { ApiFaults, ApiRule, RequestEffect, StaleEffect } from '../context/api-fault-rule.js'
import type { Exchange, WrappingFilter } from '../filters/filter.js'
import { type RoutingDependencies, rerouteIfKindChanged } from '../filters/routing.js'
import type { FlowControl } from '../flowcontrol/flow-control.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import { isStall, recordStall } from '../history/stalled-requests.js'
import { readNameFromBody } from '../request/name-from-body.js'
import { isReadVerb } from '../request/request-info.js'
import type { CommitHooks } from '../request/resource-request-and-response.js'
import { errorReply, type RequestResult } from '../request/send-response.js'
import { counterTimeoutMs, type FaultCandidate, matchesFaultRule, pickFiringRule } from './rule-matching.js'

export interface RequestFaultDependencies extends RoutingDependencies {
  readonly ctx: ServerContext
  readonly flowControl: FlowControl
}

/** A request that at least one fault rule matches. */
interface MatchedRequest {
  readonly deps: RequestFaultDependencies
  readonly faults: ApiFaults
  readonly exchange: Exchange
  readonly candidate: FaultCandidate
  readonly serve: () => Flow<RequestResult | undefined>
}

export const requestFaults =
  (deps: RequestFaultDependencies, faults: ApiFaults): WrappingFilter =>
  (exchange, serve) => {
    const { origin, incoming, attributes } = exchange
    const baseCandidate = {
      user: incoming.user as User,
      from: origin.by === 'http' ? undefined : origin.from,
      attributes
    }
    const needsNameFromBody =
      attributes.verb === 'create' && attributes.name === '' && faults.rules.some(({ name }) => name !== undefined)
    const candidate = needsNameFromBody
      ? { ...baseCandidate, attributes: { ...attributes, name: nameToMatch(deps, exchange) } }
      : baseCandidate
    const matched = faults.rules.filter(rule => matchesFaultRule(rule, candidate) && canAffect(rule, exchange))
    return matched.length === 0 ? serve() : applyRules({ deps, faults, exchange, candidate, serve }, matched)
  }

/**
 * Returns the name of the object being created. For `generateName`, each character of the random suffix is represented
 * by `?`.
 */
function nameToMatch({ loaded }: RequestFaultDependencies, { incoming }: Exchange): string {
  const { name, generateName } = readNameFromBody(incoming, loaded.protobuf)
  return name === '' && generateName !== '' ? `${generateName.slice(0, generatedPrefixMax)}?????` : name
}

/** The maximum prefix length in upstream's SimpleNameGenerator. */
const generatedPrefixMax = 58

/**
 * Returns whether the rule's effect can apply to the request. If it cannot, the request does not count towards the
 * rule.
 */
function canAffect({ effect, changes }: ApiRule, exchange: Exchange): boolean {
  if (changes === true)
    return exchange.call !== undefined && exchange.responseMode === 'answer' && !isReadVerb(exchange.attributes.verb)
  switch (effect.is) {
    case 'fail':
      return effect.code !== 409 || !isReadVerb(exchange.attributes.verb)
    case 'lose':
      return exchange.responseMode === 'answer'
    case 'wait':
      return effect.at === 'before' || exchange.responseMode === 'answer'
    case 'stale':
      return staleRevision(exchange, effect) !== undefined
    case 'watch':
      return false
  }
}

/**
 * Rules without `changes` are evaluated when the request arrives. Rules with `changes` are evaluated once the request
 * is known to change something.
 */
function* applyRules(matched: MatchedRequest, rules: readonly ApiRule[]): Flow<RequestResult | undefined> {
  const changeRules = rules.filter(({ changes }) => changes === true)
  const rule = yield* pickFiringRule(
    matched.faults,
    rules.filter(({ changes }) => changes !== true)
  )
  rerouteAfterWaiting(matched)
  if (rule !== undefined)
    return yield* injectFault(
      withRemainingRules(matched, rule, [
        ...rulesAfter(
          rule,
          rules.filter(({ changes }) => changes !== true)
        ),
        ...changeRules
      ]),
      rule
    )
  return yield* changeRules.length === 0 ? matched.serve() : applyChangeRules(matched, changeRules)
}

const rulesAfter = (rule: ApiRule, rules: readonly ApiRule[]): readonly ApiRule[] =>
  rules.slice(rules.indexOf(rule) + 1)

/**
 * A rule that only delays a request does not exempt it from the other rules. Those are evaluated when the request is
 * finally served.
 */
const withRemainingRules = (
  matched: MatchedRequest,
  { effect }: ApiRule,
  others: readonly ApiRule[]
): MatchedRequest =>
  effect.is === 'wait' && others.length > 0 ? { ...matched, serve: () => applyRules(matched, others) } : matched

/**
 * Applies the rules that are limited to changes. A rule that fires before the commit aborts the verb handler, so that
 * the request does not block any queue while it waits. If the rule then lets the request continue, it is served again
 * from the start.
 */
function* applyChangeRules(matched: MatchedRequest, rules: readonly ApiRule[]): Flow<RequestResult | undefined> {
  const { exchange, faults } = matched
  const preCommitRules = rules.filter(rule => !actsAfter(rule))
  const state: { fired?: ApiRule | undefined; hasChanged?: true } = {}
  function* checkPreCommitRules(): Flow<void> {
    commitHooks.before = undefined // A request counts once, however many writes it takes.
    state.fired = yield* pickFiringRule(faults, preCommitRules)
    if (state.fired !== undefined) throw errors.internalError(`stopped by the fault ${state.fired.id}`)
  }
  const commitHooks: CommitHooks = {
    before: preCommitRules.length === 0 ? undefined : checkPreCommitRules,
    after() {
      state.hasChanged = true
    }
  }
  exchange.incoming.commitHooks = commitHooks
  exchange.call &&= { ...exchange.call, commitHooks }
  const response = yield* matched.serve()
  const postCommitRules = rules.filter(actsAfter)
  if (state.fired !== undefined)
    return yield* injectFault(
      withRemainingRules(matched, state.fired, [...rulesAfter(state.fired, preCommitRules), ...postCommitRules]),
      state.fired
    )
  return state.hasChanged ? yield* applyResponseRules(matched, postCommitRules, response) : response
}

/** Applies rules to a request that has already been served. */
function* applyResponseRules(
  matched: MatchedRequest,
  rules: readonly ApiRule[],
  response: RequestResult | undefined
): Flow<RequestResult | undefined> {
  const rule = yield* pickFiringRule(matched.faults, rules)
  if (rule === undefined) return response
  const result = yield* injectFault(matched, rule, response)
  return rule.effect.is === 'wait' && result === response
    ? yield* applyResponseRules(matched, rulesAfter(rule, rules), response)
    : result
}

const actsAfter = ({ effect }: ApiRule): boolean =>
  effect.is === 'lose' || (effect.is === 'wait' && effect.at === 'after')

/** Applies the rule's effect. `existingResponse` is the response, if the verb handler has already produced one. */
function* injectFault(
  matched: MatchedRequest,
  rule: ApiRule,
  existingResponse?: RequestResult
): Flow<RequestResult | undefined> {
  const { exchange, serve } = matched
  exchange.incoming.historyRecord?.recordFault(rule.id)
  const { from: client } = exchange.incoming
  if (client !== undefined) matched.deps.ctx.record({ type: 'hit', id: rule.id, client }, 'routine')
  const response = actsAfter(rule) ? (existingResponse ?? (yield* serve())) : undefined
  const effect = rule.effect as RequestEffect
  switch (effect.is) {
    case 'fail':
      return errorResponse(matched, rule, errorOf(rule.id, effect, matched))
    case 'lose':
      if (effect.by === 'timeout') return errorResponse(matched, rule, timeoutError())
      if (exchange.origin.by === 'http') exchange.origin.stream.reset()
      recordStallBy(matched, rule.id)
      return undefined
    case 'wait':
      if (!(yield* holdRequest(matched, rule.id, effect.delayMs))) return errorResponse(matched, rule, timeoutError())
      if (effect.at === 'after') return response
      rerouteAfterWaiting(matched)
      return yield* serve()
    case 'stale': {
      const { call } = exchange
      const revision = staleRevision(exchange, effect)
      if (call !== undefined && revision !== undefined) exchange.call = { ...call, cacher: call.cacher.asOf(revision) }
      return yield* serve()
    }
  }
}

/**
 * Holds the request until the delay or the rule ends, and returns false if the request times out first. It releases the
 * flow control seat, so that other clients are not blocked.
 */
function* holdRequest(matched: MatchedRequest, id: string, delayMs = Number.POSITIVE_INFINITY): Flow<boolean> {
  const { deps, faults, exchange } = matched
  const remainingMs =
    exchange.call === undefined ? exchange.incoming.timeoutMs : exchange.call.deadlineMs - deps.ctx.nowMs
  deps.flowControl.release(exchange.seat)
  const hold = yield* open(faults.counter, counterTimeoutMs, 'hold', { id })
  if (!hold.ok) return true
  if (isStall(delayMs, remainingMs)) recordStallBy(matched, id)
  const { historyRecord } = exchange.incoming
  // A finite delay ends by itself, so it does not count as a hold.
  if (historyRecord !== undefined) historyRecord.isHeld = delayMs === Number.POSITIVE_INFINITY
  try {
    const { kind } = yield* hold.value.next(Math.max(1, Math.min(delayMs, remainingMs)))
    return kind !== 'idle' || delayMs < remainingMs
  } finally {
    if (historyRecord !== undefined) historyRecord.isHeld = false
    hold.value.close()
  }
}

function recordStallBy({ deps, exchange }: MatchedRequest, id: string): void {
  const { incoming, attributes } = exchange
  recordStall(deps.ctx, { client: incoming.from, resource: attributes.resource, causes: [{ type: 'fault', id }] })
}

/**
 * Returns the older revision at which to serve a list with `resourceVersion=0`, or undefined if no older state is
 * available.
 */
function staleRevision({ call }: Exchange, effect: StaleEffect): number | undefined {
  if (
    call?.target.verb !== 'list' ||
    call.query.get('resourceVersion') !== '0' ||
    (call.query.get('continue') ?? '') !== ''
  )
    return undefined
  const { cacher, resource, target } = call
  const prefix =
    resource.kind.namespaced && target.namespace !== '' ? `${resource.prefix}${target.namespace}/` : resource.prefix
  const since = 'revision' in effect ? effect.revision : cacher.historyStartRevision
  const events = cacher.eventsSince(since)?.filter(({ entry }) => entry.key.startsWith(prefix)) ?? []
  if ('revision' in effect) return events.length === 0 ? undefined : since
  const first = events[Math.max(0, events.length - effect.changes)]
  return first !== undefined && first.revision > Math.max(1, cacher.historyStartRevision)
    ? first.revision - 1
    : undefined
}

function errorOf(
  id: string,
  { code, retryAfterSeconds }: Extract<RequestEffect, { is: 'fail' }>,
  matched: MatchedRequest
): StatusError {
  const { user, attributes } = matched.candidate
  switch (code) {
    case 403:
      return denialOf(user, matched.exchange.attributes, { decision: 'deny' })
    case 409:
      return errors.conflict(
        attributes,
        matched.exchange.attributes.name ||
          readNameFromBody(matched.exchange.incoming, matched.deps.loaded.protobuf).name
      )
    case 429:
      return new TooManyRequests({}, retryAfterSeconds ?? 1)
    case 503: {
      const error = errors.serviceUnavailable('the server is currently unable to handle the request')
      if (retryAfterSeconds !== undefined) error.status.details = { retryAfterSeconds }
      return error
    }
    case 504:
      return timeoutError()
    default:
      return errors.internalError(`injected by the fault ${id}`)
  }
}

/** Returns the same error as upstream's timeout filter (server/filters/timeout.go). */
const timeoutError = (): StatusError => errors.timeout('request did not complete within the allotted timeout')

function errorResponse(
  { deps, exchange: { origin, target } }: MatchedRequest,
  rule: ApiRule,
  error: StatusError
): RequestResult {
  const isPlain = error instanceof TooManyRequests && origin.by === 'http'
  const form = isPlain ? 'forwarded' : undefined
  const reply = isPlain ? error.reply : errorReply(deps.ctx, error)
  return { reply, warnings: [], form, resourceRequest: target.resource, error, faultId: rule.id }
}

function rerouteAfterWaiting({ deps, exchange }: MatchedRequest): void {
  exchange.call &&= rerouteIfKindChanged(deps, exchange, exchange.call)
}
