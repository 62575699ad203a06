// Declares the variables, and their types, that are available to the CEL expressions of webhooks and admission policies
// (apiserver, pkg/admission/plugin/cel/compile.go).

import type { Gates } from '../../gates/index.js'
import type { Messages, Variables } from '../checking/checker.js'
import { formatType, listOf, mapOf, type Type, types } from '../checking/typing.js'
import { type Compiled, compileExpression } from '../compile.js'
import { typeNames } from '../library/index.js'

export interface Names {
  /** The feature gates that limit which functions new expressions may call. Stored expressions may call all functions. */
  readonly gates?: Gates
  readonly hasParams?: boolean
  readonly hasAuthorizer?: boolean
  /** The types of `object` and `params` are known only when a policy is type-checked against the kinds that it matches. */
  readonly object?: Type
  readonly params?: Type
}

export interface NamedExpression {
  readonly name: string
  /** The compiled expression, or its compilation error. */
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

/**
 * Returns a lookup for the types that a mutation can construct: `JSONPatch`, `Object`, and nested types such as
 * `Object.spec`. The `Object` types accept any fields. The same name always yields the same type instance.
 */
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
  /** The policy's variables, which expressions read as `variables.NAME`. Each variable may use the ones before it. */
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

  /** Compiles an expression that returns a partial object or a JSON Patch. */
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

  /** Returns the compiled expression or an error message. `gives` lists the allowed result types, and an empty list allows any type. */
  compile(expression: string, gives: readonly ('bool' | 'string' | 'null')[] = []): Compiled | string {
    const result = compileExpression(expression, { variables: this.#variables, gates: this.#gates, sizeAt: () => undefined })
    if (!result.ok) return result.fault
    const { type } = result.compiled
    if (gives.length === 0 || gives.some(kind => kind === type.kind)) return result.compiled
    const wanted = gives.map(kind => (kind === 'null' ? 'null_type' : kind))
    return `must evaluate to ${wanted.length === 1 ? wanted[0] : `one of [${wanted.join(' ')}]`} but got ${formatType(type)}`
  }
}
