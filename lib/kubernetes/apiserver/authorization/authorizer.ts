// An authorizer allows a request, denies it, or has no opinion. Authorizers are consulted in order and the first
// opinion wins. If none has an opinion, the request is denied (upstream's union of authorizers).
//
// Each authorizer has its own file and one line in `authorizers.ts`. It runs for every request, so it decides
// synchronously from the cache when it can.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { RequestTarget } from '../request/request-info.js'
import type { PodRelations } from './node/pod-relations.js'
import type { RoleIndex } from './rbac/role-index.js'

/** The ordered authorizers, and the indexes that they use. */
export interface Authorizing {
  readonly authorizers: readonly Authorizer[]
  readonly roles: RoleIndex
  readonly relations: PodRelations
}

export interface Attributes {
  readonly verb: string
  readonly group: string
  readonly resource: string
  readonly subresource: string
  readonly namespace: string
  readonly name: string
  /** The field selector and the label selector of a list or watch. */
  readonly selector?: string | undefined
  readonly labels?: string | undefined
  readonly version?: string
  /** This is only set for non-resource requests. */
  readonly path?: string
}

const byName = /(?:^|,)metadata\.name==?([^,=/%]+)(?:,|$)/

/**
 * Returns the attributes of a request. As upstream, a list or watch that selects a single name is authorized as a
 * request for that object.
 */
export function attributesOf(method: string, { path, resource, query }: RequestTarget): Attributes {
  if (resource === undefined) return { ...nothing, verb: method.toLowerCase(), path }
  if (resource.name !== '') return resource
  const selected = query.get('fieldSelector')
  const labels = query.get('labelSelector')
  if (selected === undefined && labels === undefined) return resource
  return { ...resource, selector: selected, labels, name: byName.exec(selected ?? '')?.[1] ?? resource.name }
}

const nothing = { group: '', resource: '', subresource: '', namespace: '', name: '' }

export interface Verdict {
  readonly decision: 'allow' | 'deny' | 'no opinion'
  /** The reason is included in the error for a denied request. */
  readonly reason?: string
}

export interface Authorizer {
  readonly name: string
  /** Returns a flow if it has to ask another server. */
  decide(user: User, attributes: Attributes, authorization: Authorizing): Verdict | Flow<Verdict>
  /** Lists everything that this authorizer allows the user, for `kubectl auth can-i --list`. */
  rules?(user: User, namespace: string, authorization: Authorizing): Rules
}

/** A user's permissions, in the format of a SelfSubjectRulesReview's status. */
export interface Rules {
  readonly resourceRules: readonly object[]
  readonly nonResourceRules: readonly object[]
  /** The reason why the list is incomplete, if it is. */
  readonly incomplete?: string
}

export interface RulesStatus extends Omit<Rules, 'incomplete'> {
  readonly incomplete: boolean
  readonly evaluationError?: string
}

export const allowed: Verdict = { decision: 'allow' }
export const noOpinion: Verdict = { decision: 'no opinion' }

/**
 * Runs the authorizers from index `from` on. Returns a flow only if one has to wait. `silent` is the result if none has
 * an opinion, and carries the latest reason.
 */
export function verdictOf(
  authorization: Authorizing,
  user: User,
  attributes: Attributes,
  from = 0,
  silent = noOpinion
): Verdict | Flow<Verdict> {
  const verdict = authorization.authorizers[from]?.decide(user, attributes, authorization)
  if (verdict === undefined) return silent
  if ('next' in verdict) return verdictAfter(verdict, authorization, user, attributes, from, silent)
  if (verdict.decision !== 'no opinion') return verdict
  return verdictOf(authorization, user, attributes, from + 1, verdict.reason === undefined ? silent : verdict)
}

function* verdictAfter(
  asking: Flow<Verdict>,
  ...[authorization, user, attributes, from = 0, silent]: Parameters<typeof verdictOf>
): Flow<Verdict> {
  const verdict = yield* asking
  if (verdict.decision !== 'no opinion') return verdict
  return yield* awaited(verdictOf(authorization, user, attributes, from + 1, verdict.reason === undefined ? silent : verdict))
}

export function* awaited(verdict: Verdict | Flow<Verdict>): Flow<Verdict> {
  return 'next' in verdict ? yield* verdict : verdict
}

export const decide = (authorization: Authorizing, user: User, attributes: Attributes): Flow<Verdict> =>
  awaited(verdictOf(authorization, user, attributes))

/** Builds a Forbidden error that names the user and the denied action. */
export const denialOf = (user: User, { subresource, ...denied }: Attributes, { reason }: Verdict): StatusError =>
  errors.denied({ ...denied, user: user.name, ...(subresource === '' ? {} : { subresource }) }, reason)

export function* requireAllowed(authorization: Authorizing, user: User, attributes: Attributes): Flow<void> {
  const verdict = yield* decide(authorization, user, attributes)
  if (verdict.decision !== 'allow') throw denialOf(user, attributes, verdict)
}

export function rulesFor(authorization: Authorizing, user: User, namespace: string): RulesStatus {
  const known = authorization.authorizers.map(authorizer => authorizer.rules?.(user, namespace, authorization))
  const reasons = known.flatMap(rules => rules?.incomplete ?? [])
  return {
    resourceRules: known.flatMap(rules => rules?.resourceRules ?? []),
    nonResourceRules: known.flatMap(rules => rules?.nonResourceRules ?? []),
    incomplete: reasons.length > 0,
    ...(reasons.length === 0 ? {} : { evaluationError: reasons.join(', ') })
  }
}
