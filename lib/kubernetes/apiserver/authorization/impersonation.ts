// Checks whether a user may impersonate another, and builds the resulting user (endpoints/filters/impersonation).
//
// The verb `impersonate` allows everything that the other user may do. A constrained mode needs two permissions:
// `impersonate:MODE` on the identity, and `impersonate-on:MODE:VERB` on the requested resource. Unlike upstream,
// decisions are not cached, so a revocation takes effect immediately.

import type { Flow } from '../../../runtime/actor/index.js'
import { checkDomainPath, FieldValidator } from '../../kinds/index.js'
import { dns1123LabelErrors, dns1123SubdomainErrors, field, StatusError } from '../../object/index.js'
import {
  anonymous,
  authenticatedGroup,
  mastersGroup,
  nodesGroup,
  serviceAccount,
  type User,
  unauthenticatedGroup
} from '../authentication/user.js'
import {
  type AuthorizationAttributes,
  type AuthorizationContext,
  decide,
  denialOf,
  requireAllowed
} from './authorizer.js'

type Mode = 'associated-node' | 'arbitrary-node' | 'serviceaccount' | 'user-info' | 'legacy'

export interface Impersonated {
  readonly user: User
  /** The verb that allowed the impersonation, if a constrained mode was used. */
  readonly constraint?: string
}

const group = 'authentication.k8s.io'
const accountName = /^system:serviceaccount:([^:]+):([^:]+)$/
const rememberedUsersMax = 10_000
/** With at least this many groups or extra values, a single wildcard check is tried first. */
const wildcardCheckMin = 4

/**
 * Impersonates a user when the ConstrainedImpersonation feature is disabled. Throws a Forbidden error if that is not
 * allowed.
 */
export function* impersonate(authorization: AuthorizationContext, user: User, target: User): Flow<Impersonated> {
  const { name, groups, extra, uid } = requiredPermissions(target, 'legacy')
  for (const permission of [name, ...groups, ...extra, ...uid]) yield* requireAllowed(authorization, user, permission)
  return { user: userOf(target, 'legacy') }
}

export class ImpersonationModes {
  readonly #authorization: AuthorizationContext
  /**
   * The mode that last worked for a user is tried first. If all modes fail, the user therefore gets that mode's error.
   */
  readonly #lastModeByUser = new Map<string, Mode>()

  constructor(authorization: AuthorizationContext) {
    this.#authorization = authorization
  }

  /** Throws a Forbidden error if no mode allows the impersonation. */
  *impersonate(user: User, target: User, request: AuthorizationAttributes): Flow<Impersonated> {
    const last = this.#lastModeByUser.get(user.name)
    const modes: Mode[] = [...constrainedModes(user, target), 'legacy']
    let rejection: StatusError | undefined
    for (const mode of modes.sort((a, b) => Number(b === last) - Number(a === last))) {
      try {
        yield* this.#check(mode === 'associated-node' ? withoutNodeIdentity(user) : user, target, request, mode)
      } catch (error) {
        if (!(error instanceof StatusError)) throw error
        rejection ??= error
        continue
      }
      if (this.#lastModeByUser.size >= rememberedUsersMax) this.#lastModeByUser.clear()
      this.#lastModeByUser.set(user.name, mode)
      return { user: userOf(target, mode), ...(mode !== 'legacy' && { constraint: `impersonate:${mode}` }) }
    }
    throw rejection
  }

  *#check(user: User, target: User, request: AuthorizationAttributes, mode: Mode): Flow<void> {
    const { name, uid, groups, extra, attributesFor } = requiredPermissions(target, mode)
    if (mode === 'legacy') return yield* this.#require(user, [name, ...uid, ...groups, ...extra])
    yield* this.#require(user, [{ ...request, verb: `impersonate-on:${mode}:${request.verb}` }, name, ...uid])
    const rejection = (permission: AuthorizationAttributes, reason: string) =>
      denialOf(user, permission, { decision: 'deny', reason: `impersonating ${reason}` })
    for (const groupName of ['', mastersGroup])
      if (target.groups.includes(groupName))
        throw rejection(attributesFor('groups', groupName), `the ${groupName || 'empty string'} group is not allowed`)
    yield* this.#require(user, groups, attributesFor('groups', '*'))
    const problem = validateExtra(target)
    if (problem !== undefined) throw rejection(attributesFor('userextras', ''), problem)
    yield* this.#require(user, extra, { ...attributesFor('userextras', '*'), subresource: '*' })
  }

  *#require(user: User, permissions: readonly AuthorizationAttributes[], all?: AuthorizationAttributes): Flow<void> {
    if (
      all &&
      permissions.length >= wildcardCheckMin &&
      (yield* decide(this.#authorization, user, all)).decision === 'allow'
    )
      return
    for (const permission of permissions) yield* requireAllowed(this.#authorization, user, permission)
  }
}

function nodeOf({ name }: User): string | undefined {
  const [, node] = /^system:node:(.+)$/.exec(name) ?? []
  return node !== undefined && dns1123SubdomainErrors(node).length === 0 ? node : undefined
}

function isAccount({ name }: User): boolean {
  const [, namespace = '', account = ''] = accountName.exec(name) ?? []
  return account !== '' && dns1123LabelErrors(namespace).length + dns1123SubdomainErrors(account).length === 0
}

/**
 * Returns the constrained modes that apply. Nodes and service accounts can only be impersonated by name, without
 * groups, uid or extra.
 */
function constrainedModes(user: User, target: User): Mode[] {
  const node = nodeOf(target)
  if (node === undefined && !isAccount(target)) return ['user-info']
  if (target.groups.length > 0 || target.uid !== undefined || target.extra !== undefined) return []
  if (node === undefined) return ['serviceaccount']
  const isOwnNode = isAccount(user) && user.extra?.['authentication.kubernetes.io/node-name']?.join() === node
  return isOwnNode ? ['associated-node', 'arbitrary-node'] : ['arbitrary-node']
}

/**
 * Hides the user's extra values, because the permission to impersonate one's own node must not depend on which node
 * that is.
 */
const withoutNodeIdentity = (user: User): User => ({
  ...user,
  extra: { 'authentication.kubernetes.io/associated-node-keys': Object.keys(user.extra ?? {}).sort() }
})

/** Returns the attributes to authorize for each part of the impersonated identity. */
function requiredPermissions(target: User, mode: Mode) {
  const base =
    mode === 'legacy' ? { verb: 'impersonate', group: '' } : { verb: `impersonate:${mode}`, group, version: 'v1' }
  const attributesFor = (resource: string, name: string): AuthorizationAttributes => ({
    ...base,
    resource,
    subresource: '',
    namespace: '',
    name
  })
  const [, namespace = '', account] = accountOf(target, mode)
  const namePermission =
    account === undefined
      ? attributesFor('users', target.name)
      : { ...attributesFor('serviceaccounts', account), namespace }
  return {
    attributesFor,
    name: mode.endsWith('-node')
      ? attributesFor('nodes', mode === 'associated-node' ? '*' : (nodeOf(target) as string))
      : namePermission,
    uid: target.uid === undefined ? [] : [{ ...attributesFor('uids', target.uid), group }],
    groups: target.groups.map(name => attributesFor('groups', name)),
    extra: Object.entries(target.extra ?? {}).flatMap(([subresource, values]) =>
      values.map(value => ({ ...attributesFor('userextras', value), group, subresource }))
    )
  }
}

const accountOf = ({ name }: User, mode: Mode): readonly string[] =>
  (mode === 'user-info' ? null : accountName.exec(name)) ?? []

function validateExtra({ extra = {} }: User): string | undefined {
  for (const [key, values] of Object.entries(extra)) {
    if (key === '') return 'the empty string key in extra is not allowed'
    const collector = new FieldValidator('extra')
    checkDomainPath(collector, 'key', key)
    if (collector.errors.length > 0)
      return `an invalid key in extra is not allowed: ${field.aggregateText(collector.errors)}`
    if (key !== key.toLowerCase()) return `a non-lowercase key in extra is not allowed: ${field.quote(key)}`
    if (values.length === 0 || values.includes('')) return 'the empty string value in extra is not allowed'
  }
  return undefined
}

/**
 * Builds the impersonated user. It adds the group system:authenticated, or system:unauthenticated for the anonymous
 * user. It adds nothing if the groups already include system:unauthenticated.
 */
function userOf(target: User, mode: Mode): User {
  const [, namespace = '', account] = accountOf(target, mode)
  const baseGroups =
    target.groups.length > 0 || account === undefined ? target.groups : serviceAccount(namespace, account).groups
  const groups = mode.endsWith('-node') ? [nodesGroup] : baseGroups
  const authGroup = target.name === anonymous.name ? unauthenticatedGroup : authenticatedGroup
  return {
    ...target,
    groups: groups.includes(authGroup) || groups.includes(unauthenticatedGroup) ? groups : [...groups, authGroup]
  }
}
