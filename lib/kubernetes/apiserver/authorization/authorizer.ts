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
export interface AuthorizationContext {
  readonly authorizers: readonly Authorizer[]
  readonly roles: RoleIndex
  readonly relations: PodRelations
}

export interface AuthorizationAttributes {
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

const nameSelectorPattern = /(?:^|,)metadata\.name==?([^,=/%]+)(?:,|$)/

/**
 * Returns the attributes of a request. As upstream, a list or watch that selects a single name is authorized as a
 * request for that object.
 */
export function attributesOf(method: string, { path, resource, query }: RequestTarget): AuthorizationAttributes {
  if (resource === undefined) return { path, ...emptyAttributes, verb: method.toLowerCase() }
  if (resource.name !== '') return resource
  const selected = query.get('fieldSelector')
  const labels = query.get('labelSelector')
  if (selected === undefined && labels === undefined) return resource
  const name = nameSelectorPattern.exec(selected ?? '')?.[1] ?? resource.name
  return { ...resource, name, selector: selected, labels }
}

const emptyAttributes = { group: '', resource: '', subresource: '', namespace: '', name: '' }

export interface AuthorizationVerdict {
  readonly decision: 'allow' | 'deny' | 'no opinion'
  /** The reason is included in the error for a denied request. */
  readonly reason?: string
}

export interface Authorizer {
  readonly name: string
  /** Returns a flow if it has to ask another server. */
  decide(
    user: User,
    attributes: AuthorizationAttributes,
    authorization: AuthorizationContext
  ): AuthorizationVerdict | Flow<AuthorizationVerdict>
  /** Lists everything that this authorizer allows the user, for `kubectl auth can-i --list`. */
  rules?(user: User, namespace: string, authorization: AuthorizationContext): UserRules
}

/** A user's permissions, in the format of a SelfSubjectRulesReview's status. */
export interface UserRules {
  readonly resourceRules: readonly object[]
  readonly nonResourceRules: readonly object[]
  /** The reason why the list is incomplete, if it is. */
  readonly incomplete?: string
}

export interface RulesStatus extends Omit<UserRules, 'incomplete'> {
  readonly incomplete: boolean
  readonly evaluationError?: string
}

export const allowed: AuthorizationVerdict = { decision: 'allow' }
export const noOpinion: AuthorizationVerdict = { decision: 'no opinion' }

/**
 * Runs the authorizers from index `startIndex` on. Returns a flow only if one has to wait. `fallback` is the result if
 * none has an opinion, and carries the latest reason.
 */
export function verdictOf(
  authorization: AuthorizationContext,
  user: User,
  attributes: AuthorizationAttributes,
  startIndex = 0,
  fallback = noOpinion
): AuthorizationVerdict | Flow<AuthorizationVerdict> {
  const verdict = authorization.authorizers[startIndex]?.decide(user, attributes, authorization)
  if (verdict === undefined) return fallback
  if ('next' in verdict) return verdictAfter(verdict, authorization, user, attributes, startIndex, fallback)
  if (verdict.decision !== 'no opinion') return verdict
  return verdictOf(authorization, user, attributes, startIndex + 1, verdict.reason === undefined ? fallback : verdict)
}

function* verdictAfter(
  pending: Flow<AuthorizationVerdict>,
  ...[authorization, user, attributes, startIndex = 0, fallback]: Parameters<typeof verdictOf>
): Flow<AuthorizationVerdict> {
  const verdict = yield* pending
  if (verdict.decision !== 'no opinion') return verdict
  return yield* resolveVerdict(
    verdictOf(authorization, user, attributes, startIndex + 1, verdict.reason === undefined ? fallback : verdict)
  )
}

export function* resolveVerdict(
  verdict: AuthorizationVerdict | Flow<AuthorizationVerdict>
): Flow<AuthorizationVerdict> {
  return 'next' in verdict ? yield* verdict : verdict
}

export const decide = (
  authorization: AuthorizationContext,
  user: User,
  attributes: AuthorizationAttributes
): Flow<AuthorizationVerdict> => resolveVerdict(verdictOf(authorization, user, attributes))

/** Builds a Forbidden error that names the user and the denied action. */
export const denialOf = (
  user: User,
  { subresource, ...denied }: AuthorizationAttributes,
  { reason }: AuthorizationVerdict
): StatusError => errors.denied({ ...denied, user: user.name, ...(subresource === '' ? {} : { subresource }) }, reason)

export function* requireAllowed(
  authorization: AuthorizationContext,
  user: User,
  attributes: AuthorizationAttributes
): Flow<void> {
  const verdict = yield* decide(authorization, user, attributes)
  if (verdict.decision !== 'allow') throw denialOf(user, attributes, verdict)
}

export function rulesFor(authorization: AuthorizationContext, user: User, namespace: string): RulesStatus {
  const ruleSets = authorization.authorizers.map(authorizer => authorizer.rules?.(user, namespace, authorization))
  const reasons = ruleSets.flatMap(rules => rules?.incomplete ?? [])
  return {
    resourceRules: ruleSets.flatMap(rules => rules?.resourceRules ?? []),
    nonResourceRules: ruleSets.flatMap(rules => rules?.nonResourceRules ?? []),
    incomplete: reasons.length > 0,
    ...(reasons.length === 0 ? {} : { evaluationError: reasons.join(', ') })
  }
}
