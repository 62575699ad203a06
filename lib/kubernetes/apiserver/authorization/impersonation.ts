// Checks whether a user may impersonate another, and builds the resulting user (endpoints/filters/impersonation).
//
// The verb `impersonate` allows everything that the other user may do. A constrained mode needs two permissions:
// `impersonate:MODE` on the identity, and `impersonate-on:MODE:VERB` on the requested resource. Unlike upstream,
// decisions are not cached, so a revocation takes effect immediately.

import type { Flow } from '../../../runtime/actor/index.js'
import { checkDomainPath, Faults } from '../../kinds/index.js'
import { dns1123LabelFaults, dns1123SubdomainFaults, field, StatusError } from '../../object/index.js'
import { anonymous, authenticated, mastersGroup, nodesGroup, serviceAccount, type User, unauthenticated } from '../authentication/user.js'
import { type Attributes, type Authorizing, decide, denialOf, requireAllowed } from './authorizer.js'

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
const wildcardClaimsMin = 4

/** Impersonates a user when the ConstrainedImpersonation feature is disabled. Throws a Forbidden error if that is not allowed. */
export function* impersonate(authorization: Authorizing, user: User, wanted: User): Flow<Impersonated> {
  const { name, groups, extra, uid } = claimsOf(wanted, 'legacy')
  for (const claim of [name, ...groups, ...extra, ...uid]) yield* requireAllowed(authorization, user, claim)
  return { user: userOf(wanted, 'legacy') }
}

export class ImpersonationModes {
  readonly #authorization: Authorizing
  /** The mode that last worked for a user is tried first. If all modes fail, the user therefore gets that mode's error. */
  readonly #last = new Map<string, Mode>()

  constructor(authorization: Authorizing) {
    this.#authorization = authorization
  }

  /** Throws a Forbidden error if no mode allows the impersonation. */
  *impersonate(user: User, wanted: User, request: Attributes): Flow<Impersonated> {
    const last = this.#last.get(user.name)
    const modes: Mode[] = [...constrainedModes(user, wanted), 'legacy']
    let refusal: StatusError | undefined
    for (const mode of modes.sort((a, b) => Number(b === last) - Number(a === last))) {
      try {
        yield* this.#check(mode === 'associated-node' ? onAnyNode(user) : user, wanted, request, mode)
      } catch (error) {
        if (!(error instanceof StatusError)) throw error
        refusal ??= error
        continue
      }
      if (this.#last.size >= rememberedUsersMax) this.#last.clear()
      this.#last.set(user.name, mode)
      return { user: userOf(wanted, mode), ...(mode !== 'legacy' && { constraint: `impersonate:${mode}` }) }
    }
    throw refusal
  }

  *#check(user: User, wanted: User, request: Attributes, mode: Mode): Flow<void> {
    const { name, uid, groups, extra, about } = claimsOf(wanted, mode)
    if (mode === 'legacy') return yield* this.#require(user, [name, ...uid, ...groups, ...extra])
    yield* this.#require(user, [{ ...request, verb: `impersonate-on:${mode}:${request.verb}` }, name, ...uid])
    const refusal = (claim: Attributes, why: string) => denialOf(user, claim, { decision: 'deny', reason: `impersonating ${why}` })
    for (const one of ['', mastersGroup])
      if (wanted.groups.includes(one)) throw refusal(about('groups', one), `the ${one || 'empty string'} group is not allowed`)
    yield* this.#require(user, groups, about('groups', '*'))
    const fault = extraFault(wanted)
    if (fault !== undefined) throw refusal(about('userextras', ''), fault)
    yield* this.#require(user, extra, { ...about('userextras', '*'), subresource: '*' })
  }

  *#require(user: User, claims: readonly Attributes[], all?: Attributes): Flow<void> {
    if (all && claims.length >= wildcardClaimsMin && (yield* decide(this.#authorization, user, all)).decision === 'allow') return
    for (const claim of claims) yield* requireAllowed(this.#authorization, user, claim)
  }
}

function nodeOf({ name }: User): string | undefined {
  const [, node] = /^system:node:(.+)$/.exec(name) ?? []
  return node !== undefined && dns1123SubdomainFaults(node).length === 0 ? node : undefined
}

function isAccount({ name }: User): boolean {
  const [, namespace = '', account = ''] = accountName.exec(name) ?? []
  return account !== '' && dns1123LabelFaults(namespace).length + dns1123SubdomainFaults(account).length === 0
}

/**
 * Returns the constrained modes that apply. Nodes and service accounts can only be impersonated by name, without
 * groups, uid or extra.
 */
function constrainedModes(user: User, wanted: User): Mode[] {
  const node = nodeOf(wanted)
  if (node === undefined && !isAccount(wanted)) return ['user-info']
  if (wanted.groups.length > 0 || wanted.uid !== undefined || wanted.extra !== undefined) return []
  if (node === undefined) return ['serviceaccount']
  const isOwn = isAccount(user) && user.extra?.['authentication.kubernetes.io/node-name']?.join() === node
  return isOwn ? ['associated-node', 'arbitrary-node'] : ['arbitrary-node']
}

/** Hides the user's extra values, because the permission to impersonate one's own node must not depend on which node that is. */
const onAnyNode = (user: User): User => ({
  ...user,
  extra: { 'authentication.kubernetes.io/associated-node-keys': Object.keys(user.extra ?? {}).sort() }
})

/** Returns the attributes to authorize for each part of the impersonated identity. */
function claimsOf(wanted: User, mode: Mode) {
  const asked = mode === 'legacy' ? { verb: 'impersonate', group: '' } : { verb: `impersonate:${mode}`, group, version: 'v1' }
  const about = (resource: string, name: string): Attributes => ({ ...asked, resource, subresource: '', namespace: '', name })
  const [, namespace = '', account] = accountOf(wanted, mode)
  const named = account === undefined ? about('users', wanted.name) : { ...about('serviceaccounts', account), namespace }
  return {
    about,
    name: mode.endsWith('-node') ? about('nodes', mode === 'associated-node' ? '*' : (nodeOf(wanted) as string)) : named,
    uid: wanted.uid === undefined ? [] : [{ ...about('uids', wanted.uid), group }],
    groups: wanted.groups.map(name => about('groups', name)),
    extra: Object.entries(wanted.extra ?? {}).flatMap(([subresource, values]) =>
      values.map(value => ({ ...about('userextras', value), group, subresource }))
    )
  }
}

const accountOf = ({ name }: User, mode: Mode): readonly string[] => (mode === 'user-info' ? null : accountName.exec(name)) ?? []

function extraFault({ extra = {} }: User): string | undefined {
  for (const [key, values] of Object.entries(extra)) {
    if (key === '') return 'the empty string key in extra is not allowed'
    const faults = new Faults('extra')
    checkDomainPath(faults, 'key', key)
    if (faults.errors.length > 0) return `an invalid key in extra is not allowed: ${field.aggregateText(faults.errors)}`
    if (key !== key.toLowerCase()) return `a non-lowercase key in extra is not allowed: ${field.quote(key)}`
    if (values.length === 0 || values.includes('')) return 'the empty string value in extra is not allowed'
  }
  return undefined
}

/** Builds the impersonated user, and adds system:authenticated or system:unauthenticated unless the groups already include it. */
function userOf(wanted: User, mode: Mode): User {
  const [, namespace = '', account] = accountOf(wanted, mode)
  const given = wanted.groups.length > 0 || account === undefined ? wanted.groups : serviceAccount(namespace, account).groups
  const groups = mode.endsWith('-node') ? [nodesGroup] : given
  const login = wanted.name === anonymous.name ? unauthenticated : authenticated
  return { ...wanted, groups: groups.includes(login) || groups.includes(unauthenticated) ? groups : [...groups, login] }
}
