// Authorizer: one that says whether somebody may do something, or has no opinion. They are asked in order, the first opinion counts, and
// without any the answer is no (upstream's union of authorizers).
//
// An authorizer is one file and one line in `authorizers.ts`. It is asked for every request: it answers at once, from what the cache holds.

import { errors, StatusError } from '../../object/index.js'
import type { AuditedRequest } from '../audit/audited-request.js'
import type { User } from '../authentication/user.js'
import type { ServerContext } from '../context/context.js'
import type { Incoming } from '../request/incoming.js'
import type { RequestTarget } from '../request/request-info.js'
import type { PodRelations } from './node/pod-relations.js'
import type { RoleIndex } from './rbac/role-index.js'

/** The authorizers in their order, and the indexes that they decide by. */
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
  /** The fields by which a list or a watch selects, and the labels. */
  readonly selector?: string | undefined
  readonly labels?: string | undefined
  readonly version?: string
  /** Set for requests outside resources. */
  readonly path?: string
}

const byName = /(?:^|,)metadata\.name==?([^,=/%]+)(?:,|$)/

/** Throws if it is not known who asks, or if he may not. */
export function authorize(
  authorization: Authorizing,
  ctx: ServerContext,
  { user, method, inside, audited }: Incoming,
  target: RequestTarget
): void {
  if (user === undefined) throw errors.unauthorized()
  try {
    requireAllowed(authorization, user, attributesOf(method, target), audited)
  } catch (error) {
    // A component would try for ever, and nobody would see why nothing happens.
    if (inside && error instanceof StatusError) ctx.log('component denied', { why: error.message })
    throw error
  }
}

/** What a request asks for. A list or a watch that selects one name counts as of that object, as upstream's. */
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
  /** Told to whoever is refused. */
  readonly reason?: string
}

export interface Authorizer {
  readonly name: string
  decide(user: User, attributes: Attributes, authorization: Authorizing): Verdict
  /** All that it lets somebody do, for `kubectl auth can-i --list`. */
  rules?(user: User, namespace: string, authorization: Authorizing): Rules
}

/** In the form of a SelfSubjectRulesReview's status. */
export interface Rules {
  readonly resourceRules: readonly object[]
  readonly nonResourceRules: readonly object[]
  /** Why these are not all. */
  readonly incomplete?: string
}

export interface RulesStatus extends Omit<Rules, 'incomplete'> {
  readonly incomplete: boolean
  readonly evaluationError?: string
}

export const allowed: Verdict = { decision: 'allow' }
export const noOpinion: Verdict = { decision: 'no opinion' }

export function verdictOf(authorization: Authorizing, user: User, attributes: Attributes): Verdict {
  let silent = noOpinion
  for (const authorizer of authorization.authorizers) {
    const verdict = authorizer.decide(user, attributes, authorization)
    if (verdict.decision !== 'no opinion') return verdict
    if (verdict.reason !== undefined) silent = verdict
  }
  return silent
}

/** Throws a Forbidden that says who may not do what. */
export function requireAllowed(authorization: Authorizing, user: User, attributes: Attributes, audited?: AuditedRequest): void {
  const { decision, reason } = verdictOf(authorization, user, attributes)
  audited?.annotate('authorization.k8s.io/decision', decision === 'allow' ? 'allow' : 'forbid')
  audited?.annotate('authorization.k8s.io/reason', reason ?? '')
  if (decision === 'allow') return
  const { subresource, ...denied } = attributes
  throw errors.denied({ ...denied, user: user.name, ...(subresource === '' ? {} : { subresource }) }, reason)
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
