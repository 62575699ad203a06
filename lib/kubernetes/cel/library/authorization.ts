// The CEL functions that check a user's permissions (apiserver, pkg/cel/library/authz.go). The API server provides the
// authorizer, and an expression cannot run checks without one.

import { ErrorValue, OpaqueValue, StructValue, type Value } from '../values/value.js'
import { type FunctionLibrary, typesByName } from './function-signature-parser.js'

export interface AccessCheckRequest {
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

export interface AccessCheckResult {
  readonly allowed: boolean
  readonly reason: string
}

export type Authorize = (request: AccessCheckRequest) => AccessCheckResult

type CheckAttributes = Omit<AccessCheckRequest, 'verb'>
const emptyAttributes: CheckAttributes = { group: '', resource: '', subresource: '', namespace: '', name: '' }

/** The value of the CEL variable `authorizer`. */
export class Authorizer extends StructValue {
  readonly type = typesByName.Authorizer as (typeof typesByName)[string]
  readonly size = 1
  readonly authorize: Authorize
  readonly #request: CheckAttributes
  readonly #account: AccessCheckRequest['account']

  /** `request` holds the attributes of the request being admitted, which `authorizer.requestResource` checks. */
  constructor(authorize: Authorize, request: CheckAttributes, account?: AccessCheckRequest['account']) {
    super()
    this.authorize = authorize
    this.#request = request
    this.#account = account
  }

  get(field: string): Value | undefined {
    return field === 'requestResource' ? this.createCheck(this.#request) : undefined
  }

  createCheck(
    attributes: Partial<CheckAttributes>,
    type: 'GroupCheck' | 'PathCheck' | 'ResourceCheck' = 'ResourceCheck'
  ): AccessCheck {
    return new AccessCheck(type, this.authorize, {
      ...emptyAttributes,
      ...attributes,
      ...(this.#account === undefined ? {} : { account: this.#account })
    })
  }

  asServiceAccount(namespace: string, name: string): Authorizer {
    return new Authorizer(this.authorize, this.#request, { namespace, name })
  }

  equals(other: StructValue): boolean {
    return other === this
  }
}

class AccessCheck extends OpaqueValue {
  readonly type: (typeof typesByName)[string]
  readonly #authorize: Authorize
  readonly #attributes: CheckAttributes

  constructor(type: string, authorize: Authorize, attributes: CheckAttributes) {
    super()
    this.type = typesByName[type] as (typeof typesByName)[string]
    this.#authorize = authorize
    this.#attributes = attributes
  }

  with(overrides: Partial<CheckAttributes>): AccessCheck {
    return new AccessCheck('ResourceCheck', this.#authorize, { ...this.#attributes, ...overrides })
  }

  decide(verb: string): Decision {
    return new Decision(this.#authorize({ ...this.#attributes, verb }))
  }

  equals(other: OpaqueValue): boolean {
    return other === this
  }
}

class Decision extends OpaqueValue {
  readonly type = typesByName.Decision as (typeof typesByName)[string]
  readonly checkResult: AccessCheckResult

  constructor(checkResult: AccessCheckResult) {
    super()
    this.checkResult = checkResult
  }

  equals(other: OpaqueValue): boolean {
    return other === this
  }
}

const attributeSetter = (field: keyof CheckAttributes) => ({
  'ResourceCheck.(string) -> ResourceCheck': (check: AccessCheck, text: string) => check.with({ [field]: text })
})

/** RBAC roles cannot restrict access by selector, so a selector does not narrow the check. */
const ignoredSelector = { 'ResourceCheck.(string) -> ResourceCheck': (check: AccessCheck) => check }

export const authorizationLibrary: FunctionLibrary = {
  path: {
    'Authorizer.(string) -> PathCheck': (authorizer: Authorizer, path: string) =>
      path === '' ? new ErrorValue('path must not be empty') : authorizer.createCheck({ path }, 'PathCheck')
  },
  group: {
    'Authorizer.(string) -> GroupCheck': (authorizer: Authorizer, group: string) =>
      authorizer.createCheck({ group }, 'GroupCheck')
  },
  serviceAccount: {
    'Authorizer.(string, string) -> Authorizer': (authorizer: Authorizer, namespace: string, name: string) =>
      authorizer.asServiceAccount(namespace, name)
  },
  resource: {
    'GroupCheck.(string) -> ResourceCheck': (check: AccessCheck, resource: string) => check.with({ resource })
  },
  subresource: attributeSetter('subresource'),
  namespace: attributeSetter('namespace'),
  name: attributeSetter('name'),
  fieldSelector: ignoredSelector,
  labelSelector: ignoredSelector,
  check: {
    'PathCheck.(string) -> Decision': (check: AccessCheck, verb: string) => check.decide(verb.toLowerCase()),
    'ResourceCheck.(string) -> Decision': (check: AccessCheck, verb: string) => check.decide(verb)
  },
  allowed: { 'Decision.() -> bool': ({ checkResult }: Decision) => checkResult.allowed },
  reason: { 'Decision.() -> string': ({ checkResult }: Decision) => checkResult.reason },
  errored: { 'Decision.() -> bool': () => false },
  error: { 'Decision.() -> string': () => '' }
}
