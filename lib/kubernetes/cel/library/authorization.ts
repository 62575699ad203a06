// The CEL functions that check a user's permissions (apiserver, pkg/cel/library/authz.go). The API server provides the
// authorizer, and an expression cannot run checks without one.

import { Failure, Special, Structure, type Value } from '../values/value.js'
import { type Library, typeNames } from './signature.js'

export interface AccessQuestion {
  /**
   * The service account to check (`system:serviceaccount:NAMESPACE:NAME`). If it is absent, the user who made the
   * request is checked.
   */
  readonly account?: { readonly namespace: string; readonly name: string }
  readonly verb: string
  readonly path?: string
  readonly group: string
  readonly resource: string
  readonly subresource: string
  readonly namespace: string
  readonly name: string
}

export interface AccessAnswer {
  readonly allowed: boolean
  readonly reason: string
}

export type Authorize = (question: AccessQuestion) => AccessAnswer

type Asked = Omit<AccessQuestion, 'verb'>
const nothing: Asked = { group: '', resource: '', subresource: '', namespace: '', name: '' }

/** The value of the CEL variable `authorizer`. */
export class Authorizer extends Structure {
  readonly type = typeNames.Authorizer as (typeof typeNames)[string]
  readonly size = 1
  readonly authorize: Authorize
  readonly #request: Asked
  readonly #account: AccessQuestion['account']

  /** `request` holds the attributes of the request being admitted, which `authorizer.requestResource` checks. */
  constructor(authorize: Authorize, request: Asked, account?: AccessQuestion['account']) {
    super()
    this.authorize = authorize
    this.#request = request
    this.#account = account
  }

  get(field: string): Value | undefined {
    return field === 'requestResource' ? this.about(this.#request) : undefined
  }

  about(asked: Partial<Asked>, type: 'GroupCheck' | 'PathCheck' | 'ResourceCheck' = 'ResourceCheck'): Check {
    return new Check(type, this.authorize, { ...nothing, ...asked, ...(this.#account === undefined ? {} : { account: this.#account }) })
  }

  as(namespace: string, name: string): Authorizer {
    return new Authorizer(this.authorize, this.#request, { namespace, name })
  }

  equals(other: Structure): boolean {
    return other === this
  }
}

class Check extends Special {
  readonly type: (typeof typeNames)[string]
  readonly #authorize: Authorize
  readonly #asked: Asked

  constructor(type: string, authorize: Authorize, asked: Asked) {
    super()
    this.type = typeNames[type] as (typeof typeNames)[string]
    this.#authorize = authorize
    this.#asked = asked
  }

  with(more: Partial<Asked>): Check {
    return new Check('ResourceCheck', this.#authorize, { ...this.#asked, ...more })
  }

  decide(verb: string): Decision {
    return new Decision(this.#authorize({ ...this.#asked, verb }))
  }

  equals(other: Special): boolean {
    return other === this
  }
}

class Decision extends Special {
  readonly type = typeNames.Decision as (typeof typeNames)[string]
  readonly answer: AccessAnswer

  constructor(answer: AccessAnswer) {
    super()
    this.answer = answer
  }

  equals(other: Special): boolean {
    return other === this
  }
}

const narrowed = (field: keyof Asked) => ({
  'ResourceCheck.(string) -> ResourceCheck': (check: Check, text: string) => check.with({ [field]: text })
})

/** RBAC roles cannot restrict access by selector, so a selector does not narrow the check. */
const selected = { 'ResourceCheck.(string) -> ResourceCheck': (check: Check) => check }

export const authorization: Library = {
  path: {
    'Authorizer.(string) -> PathCheck': (authorizer: Authorizer, path: string) =>
      path === '' ? new Failure('path must not be empty') : authorizer.about({ path }, 'PathCheck')
  },
  group: { 'Authorizer.(string) -> GroupCheck': (authorizer: Authorizer, group: string) => authorizer.about({ group }, 'GroupCheck') },
  serviceAccount: {
    'Authorizer.(string, string) -> Authorizer': (authorizer: Authorizer, namespace: string, name: string) => authorizer.as(namespace, name)
  },
  resource: { 'GroupCheck.(string) -> ResourceCheck': (check: Check, resource: string) => check.with({ resource }) },
  subresource: narrowed('subresource'),
  namespace: narrowed('namespace'),
  name: narrowed('name'),
  fieldSelector: selected,
  labelSelector: selected,
  check: {
    'PathCheck.(string) -> Decision': (check: Check, verb: string) => check.decide(verb.toLowerCase()),
    'ResourceCheck.(string) -> Decision': (check: Check, verb: string) => check.decide(verb)
  },
  allowed: { 'Decision.() -> bool': ({ answer }: Decision) => answer.allowed },
  reason: { 'Decision.() -> string': ({ answer }: Decision) => answer.reason },
  errored: { 'Decision.() -> bool': () => false },
  error: { 'Decision.() -> string': () => '' }
}
