// Environment: which names the expressions of webhooks and admission policies have, and of which types they are (apiserver,
// pkg/admission/plugin/cel/compile.go).

import type { Gates } from '../../gates/index.js'
import type { Messages, Variables } from '../checking/checker.js'
import { formatType, listOf, mapOf, type Type, types } from '../checking/typing.js'
import { type Compiled, compileExpression } from '../compile.js'
import { typeNames } from '../library/index.js'

export interface Names {
  /** Given where expressions are new. Stored ones may use all functions. */
  readonly gates?: Gates
  readonly hasParams?: boolean
  readonly hasAuthorizer?: boolean
  /** Where they are known: when a policy is checked against the kinds it is for. */
  readonly object?: Type
  readonly params?: Type
}

export interface NamedExpression {
  readonly name: string
  /** A text says why it cannot be asked. */
  readonly compiled: Compiled | string
}

function structure(name: string, fields: Readonly<Record<string, Type>>): Type {
  return { kind: 'object', name, parts: [], field: field => (Object.hasOwn(fields, field) ? fields[field] : undefined) }
}

const { string, bool, int, dyn, timestamp } = types
const texts = mapOf(string, string)
const kindType = structure('kubernetes.GroupVersionKind', { group: string, version: string, kind: string })
const resourceType = structure('kubernetes.GroupVersionResource', { group: string, version: string, resource: string })
const userType = structure('kubernetes.UserInfo', {
  username: string,
  uid: string,
  groups: listOf(string),
  extra: mapOf(string, listOf(string))
})

const requestType = structure('kubernetes.AdmissionRequest', {
  kind: kindType,
  resource: resourceType,
  subResource: string,
  requestKind: kindType,
  requestResource: resourceType,
  requestSubResource: string,
  name: string,
  namespace: string,
  operation: string,
  userInfo: userType,
  dryRun: bool,
  options: dyn
})

const namespaceType = structure('kubernetes.Namespace', {
  metadata: structure('kubernetes.NamespaceMetadata', {
    ...Object.fromEntries(['name', 'generateName', 'namespace', 'UID', 'resourceVersion'].map(name => [name, string])),
    labels: texts,
    annotations: texts,
    creationTimestamp: timestamp,
    deletionTimestamp: timestamp,
    deletionGracePeriodSeconds: int,
    generation: int,
    finalizers: listOf(string)
  }),
  spec: structure('kubernetes.NamespaceSpec', { finalizers: listOf(string) }),
  status: structure('kubernetes.NamespaceStatus', {
    phase: string,
    conditions: listOf(
      structure('kubernetes.NamespaceCondition', {
        status: string,
        type: string,
        lastTransitionTime: timestamp,
        message: string,
        reason: string
      })
    )
  })
})

const patchType = structure('JSONPatch', { op: string, path: string, from: string, value: dyn })

/** `Object`, `Object.spec` and all below, of whatever fields; `JSONPatch`. Two of one name are one type. */
function patchTypes(): Messages {
  const known = new Map<string, Type>([['JSONPatch', patchType]])
  return name => {
    if (!/^(?:Object(?:\..+)?|JSONPatch)$/.test(name)) return undefined
    const type = known.get(name) ?? { kind: 'object', name, parts: [], field: () => dyn }
    known.set(name, type)
    return type
  }
}

export class Environment {
  /** Those of a policy, as `variables.NAME`; a later one may use those before it. */
  readonly defined: NamedExpression[] = []
  readonly #variables: Variables
  readonly #gates: Gates | undefined
  readonly #patchTypes = patchTypes()

  constructor({ hasParams = false, hasAuthorizer = true, object = dyn, params = dyn, gates }: Names) {
    this.#gates = gates
    const own: Type = {
      kind: 'object',
      name: 'kubernetes.variables',
      parts: [],
      field: name => {
        const found = this.defined.find(one => one.name === name)
        return found === undefined ? undefined : typeof found.compiled === 'string' ? dyn : found.compiled.type
      }
    }
    this.#variables = {
      object,
      oldObject: object,
      request: requestType,
      namespaceObject: namespaceType,
      variables: own,
      ...(hasParams ? { params } : {}),
      ...(hasAuthorizer ? { authorizer: typeNames.Authorizer as Type } : {})
    }
  }

  define(name: string, expression: string): Compiled | string {
    const compiled = this.compile(expression)
    this.defined.push({ name, compiled })
    return compiled
  }

  /** An expression that gives a part of an object, or a JSON Patch. */
  compileMutation(expression: string, gives: 'Object' | 'list(JSONPatch)'): Compiled | string {
    const result = compileExpression(expression, {
      variables: this.#variables,
      gates: this.#gates,
      sizeAt: () => undefined,
      messages: this.#patchTypes
    })
    if (!result.ok) return result.fault
    const given = formatType(result.compiled.type)
    return given === gives ? result.compiled : `must evaluate to ${gives} but got ${given}`
  }

  /** `gives`: what it may give; none: anything. A text says why it is no good. */
  compile(expression: string, gives: readonly ('bool' | 'string' | 'null')[] = []): Compiled | string {
    const result = compileExpression(expression, { variables: this.#variables, gates: this.#gates, sizeAt: () => undefined })
    if (!result.ok) return result.fault
    const { type } = result.compiled
    if (gives.length === 0 || gives.some(kind => kind === type.kind)) return result.compiled
    const wanted = gives.map(kind => (kind === 'null' ? 'null_type' : kind))
    return `must evaluate to ${wanted.length === 1 ? wanted[0] : `one of [${wanted.join(' ')}]`} but got ${formatType(type)}`
  }
}
