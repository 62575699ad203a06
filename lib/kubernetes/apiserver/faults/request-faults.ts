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
import type { ApiFaults, ApiRule, RequestEffect, StaleEffect } from '../context/api-rule.js'
import type { ServerContext } from '../context/context.js'
import type { Around, Exchange } from '../filters/filter.js'
import { callOf, type Routing } from '../filters/routing.js'
import type { FlowControl } from '../flowcontrol/flow-control.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import type { CommitHooks } from '../request/call.js'
import { createdNames } from '../request/created-names.js'
import { type Answer, errorReply } from '../request/replies.js'
import { isRead } from '../request/request-info.js'
import { type Asked, counterTimeoutMs, draw, matches } from './matching.js'

export interface FaultParts extends Routing {
  readonly ctx: ServerContext
  readonly flowControl: FlowControl
}

/** A request that at least one fault rule matches. */
interface Matched {
  readonly parts: FaultParts
  readonly faults: ApiFaults
  readonly exchange: Exchange
  readonly asked: Asked
  readonly serve: () => Flow<Answer | undefined>
}

export const requestFaults =
  (parts: FaultParts, faults: ApiFaults): Around =>
  (exchange, serve) => {
    const { origin, incoming, attributes } = exchange
    const about = { user: incoming.user as User, from: origin.by === 'http' ? undefined : origin.from, attributes }
    const isNamed = attributes.verb === 'create' && attributes.name === '' && faults.rules.some(({ name }) => name !== undefined)
    const asked = isNamed ? { ...about, attributes: { ...attributes, name: nameToMatch(parts, exchange) } } : about
    const matched = faults.rules.filter(rule => matches(rule, asked) && canBefall(rule, exchange))
    return matched.length === 0 ? serve() : befall({ parts, faults, exchange, asked, serve }, matched)
  }

/** Returns the name of the object being created. For `generateName`, each character of the random suffix is represented by `?`. */
function nameToMatch({ loaded }: FaultParts, { incoming }: Exchange): string {
  const { name, generateName } = createdNames(incoming, loaded.protobuf)
  return name === '' && generateName !== '' ? `${generateName.slice(0, generatedPrefixMax)}?????` : name
}

/** The maximum prefix length in upstream's SimpleNameGenerator. */
const generatedPrefixMax = 58

/** Returns whether the rule's effect can apply to the request. If it cannot, the request does not count towards the rule. */
function canBefall({ effect, changes }: ApiRule, exchange: Exchange): boolean {
  if (changes === true) return exchange.call !== undefined && exchange.response === 'answer' && !isRead(exchange.attributes.verb)
  switch (effect.is) {
    case 'fail':
      return effect.code !== 409 || !isRead(exchange.attributes.verb)
    case 'lose':
      return exchange.response === 'answer'
    case 'wait':
      return effect.at === 'before' || exchange.response === 'answer'
    case 'stale':
      return staleRevision(exchange, effect) !== undefined
    case 'watch':
      return false
  }
}

/**
 * Rules that apply to any request are evaluated on arrival. Rules limited to changes are evaluated once the request is
 * known to change something.
 */
function* befall(matched: Matched, rules: readonly ApiRule[]): Flow<Answer | undefined> {
  const ofChanges = rules.filter(({ changes }) => changes === true)
  const rule = yield* draw(
    matched.faults,
    rules.filter(({ changes }) => changes !== true)
  )
  routeAgain(matched)
  if (rule !== undefined)
    return yield* suffer(
      passingOn(matched, rule, [
        ...after(
          rule,
          rules.filter(({ changes }) => changes !== true)
        ),
        ...ofChanges
      ]),
      rule
    )
  return yield* ofChanges.length === 0 ? matched.serve() : befallChange(matched, ofChanges)
}

const after = (rule: ApiRule, rules: readonly ApiRule[]): readonly ApiRule[] => rules.slice(rules.indexOf(rule) + 1)

/**
 * A rule that only delays a request does not exempt it from the other rules. Those are evaluated when the request is
 * finally served.
 */
const passingOn = (matched: Matched, { effect }: ApiRule, others: readonly ApiRule[]): Matched =>
  effect.is === 'wait' && others.length > 0 ? { ...matched, serve: () => befall(matched, others) } : matched

/**
 * Applies the rules that are limited to changes. A rule that fires before the commit aborts the verb handler, so that
 * the request does not block any queue while it waits. If the rule then lets the request continue, it is served again
 * from the start.
 */
function* befallChange(matched: Matched, rules: readonly ApiRule[]): Flow<Answer | undefined> {
  const { exchange, faults } = matched
  const early = rules.filter(rule => !actsAfter(rule))
  const seen: { fired?: ApiRule | undefined; hasChanged?: true } = {}
  function* drawEarly(): Flow<void> {
    commits.before = undefined // A request counts once, however many writes it takes.
    seen.fired = yield* draw(faults, early)
    if (seen.fired !== undefined) throw errors.internalError(`stopped by the fault ${seen.fired.id}`)
  }
  const commits: CommitHooks = {
    before: early.length === 0 ? undefined : drawEarly,
    after() {
      seen.hasChanged = true
    }
  }
  exchange.incoming.commits = commits
  exchange.call &&= { ...exchange.call, commits }
  const answer = yield* matched.serve()
  const late = rules.filter(actsAfter)
  if (seen.fired !== undefined) return yield* suffer(passingOn(matched, seen.fired, [...after(seen.fired, early), ...late]), seen.fired)
  return seen.hasChanged ? yield* befallAnswer(matched, late, answer) : answer
}

/** Applies rules to a request that has already been served. */
function* befallAnswer(matched: Matched, rules: readonly ApiRule[], answer: Answer | undefined): Flow<Answer | undefined> {
  const rule = yield* draw(matched.faults, rules)
  if (rule === undefined) return answer
  const given = yield* suffer(matched, rule, answer)
  return rule.effect.is === 'wait' && given === answer ? yield* befallAnswer(matched, after(rule, rules), answer) : given
}

const actsAfter = ({ effect }: ApiRule): boolean => effect.is === 'lose' || (effect.is === 'wait' && effect.at === 'after')

/** Applies the rule's effect. `served` is the response, if the verb handler has already produced one. */
function* suffer(matched: Matched, rule: ApiRule, served?: Answer): Flow<Answer | undefined> {
  const { exchange, serve } = matched
  exchange.incoming.record?.hit(rule.id)
  const answer = actsAfter(rule) ? (served ?? (yield* serve())) : undefined
  const effect = rule.effect as RequestEffect
  switch (effect.is) {
    case 'fail':
      return refused(matched, errorOf(rule.id, effect, matched))
    case 'lose':
      if (effect.by === 'timeout') return refused(matched, timedOut())
      if (exchange.origin.by === 'http') exchange.origin.stream.reset()
      return undefined
    case 'wait':
      if (!(yield* wait(matched, rule.id, effect.delayMs))) return refused(matched, timedOut())
      if (effect.at === 'after') return answer
      routeAgain(matched)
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
 * A kind can be redefined while a request waits. The request's cacher then no longer receives updates, so the request
 * must be routed again.
 */
function routeAgain({ parts, exchange }: Matched): void {
  const before = exchange.call
  if (before === undefined || parts.storage.catalogue.has(before.resource)) return
  const call = callOf(parts, exchange.incoming, exchange.target)
  if (call === undefined) throw errors.unknownPath()
  exchange.call = { ...call, deadlineMs: before.deadlineMs }
}

/**
 * Holds the request until the delay or the rule ends, and returns false if the request times out first. It releases the
 * flow control seat, so that other clients are not blocked.
 */
function* wait({ parts, faults, exchange }: Matched, id: string, delayMs = Number.POSITIVE_INFINITY): Flow<boolean> {
  const leftMs = exchange.call === undefined ? exchange.incoming.timeoutMs : exchange.call.deadlineMs - parts.ctx.nowMs
  parts.flowControl.leave(exchange.seat)
  const hold = yield* open(faults.counter, counterTimeoutMs, 'hold', { id })
  if (!hold.ok) return true
  const { record } = exchange.incoming
  // A finite delay ends by itself, so it does not count as a hold.
  if (record !== undefined) record.isHeld = delayMs === Number.POSITIVE_INFINITY
  try {
    const { kind } = yield* hold.value.next(Math.max(1, Math.min(delayMs, leftMs)))
    return kind !== 'idle' || delayMs < leftMs
  } finally {
    if (record !== undefined) record.isHeld = false
    hold.value.close()
  }
}

/** Returns the older revision at which to serve a list with `resourceVersion=0`, or undefined if no older state is available. */
function staleRevision({ call }: Exchange, effect: StaleEffect): number | undefined {
  if (call?.target.verb !== 'list' || call.query.get('resourceVersion') !== '0' || (call.query.get('continue') ?? '') !== '')
    return undefined
  const { cacher, resource, target } = call
  const prefix = resource.kind.namespaced && target.namespace !== '' ? `${resource.prefix}${target.namespace}/` : resource.prefix
  const since = 'revision' in effect ? effect.revision : cacher.since
  const events = cacher.eventsSince(since)?.filter(({ entry }) => entry.key.startsWith(prefix)) ?? []
  if ('revision' in effect) return events.length === 0 ? undefined : since
  const first = events[Math.max(0, events.length - effect.changes)]
  return first !== undefined && first.revision > Math.max(1, cacher.since) ? first.revision - 1 : undefined
}

function errorOf(id: string, { code, retryAfterSeconds }: Extract<RequestEffect, { is: 'fail' }>, matched: Matched): StatusError {
  const { user, attributes } = matched.asked
  switch (code) {
    case 403:
      return denialOf(user, matched.exchange.attributes, { decision: 'deny' })
    case 409:
      return errors.conflict(
        attributes,
        matched.exchange.attributes.name || createdNames(matched.exchange.incoming, matched.parts.loaded.protobuf).name
      )
    case 429:
      return new TooManyRequests({}, retryAfterSeconds ?? 1)
    case 503: {
      const error = errors.serviceUnavailable('the server is currently unable to handle the request')
      if (retryAfterSeconds !== undefined) error.status.details = { retryAfterSeconds }
      return error
    }
    case 504:
      return timedOut()
    default:
      return errors.internalError(`injected by the fault ${id}`)
  }
}

/** Returns the same error as upstream's timeout filter (server/filters/timeout.go). */
const timedOut = (): StatusError => errors.timeout('request did not complete within the allotted timeout')

function refused({ parts, exchange: { origin, target } }: Matched, error: StatusError): Answer {
  const isPlain = error instanceof TooManyRequests && origin.by === 'http'
  const form = isPlain ? 'forwarded' : undefined
  return { reply: isPlain ? error.reply : errorReply(parts.ctx, error), warnings: [], form, asked: target.resource }
}
