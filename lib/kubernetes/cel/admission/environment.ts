// Declares the variables, and their types, that are available to the CEL expressions of webhooks and admission policies
// (apiserver, pkg/admission/plugin/cel/compile.go).

import type { Gates } from '../../feature-gates/index.js'
import type { MessageTypeLookup, VariableTypes } from '../checking/checker.js'
import { formatType, listOf, mapOf, type Type, types } from '../checking/static-datatype-definitions.js'
import { type CompiledExpression, compileExpression } from '../compile.js'
import { typesByName } from '../library/index.js'

export interface AdmissionEnvironmentOptions {
  /**
   * The feature gates that limit which functions new expressions may call. Stored expressions may call all functions.
   */
  readonly gates?: Gates
  readonly hasParams?: boolean
  readonly hasAuthorizer?: boolean
  /**
   * The types of `object` and `params` are known only when a policy is type-checked against the kinds that it matches.
   */
  readonly object?: Type
  readonly params?: Type
}

export interface NamedExpression {
  readonly name: string
  /** The compiled expression, or its compilation error. */
  readonly compiled: CompiledExpression | string
}

function objectType(name: string, fields: Readonly<Record<string, Type>>): Type {
  return {
    kind: 'object',
    name,
    parameters: [],
    field: field => (Object.hasOwn(fields, field) ? fields[field] : undefined)
  }
}

const { string, bool, int, dyn, timestamp } = types
const stringMap = mapOf(string, string)
const kindType = objectType('kubernetes.GroupVersionKind', { group: string, version: string, kind: string })
const resourceType = objectType('kubernetes.GroupVersionResource', { group: string, version: string, resource: string })
const userType = objectType('kubernetes.UserInfo', {
  username: string,
  uid: string,
  groups: listOf(string),
  extra: mapOf(string, listOf(string))
})

const requestType = objectType('kubernetes.AdmissionRequest', {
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

const namespaceType = objectType('kubernetes.Namespace', {
  metadata: objectType('kubernetes.NamespaceMetadata', {
    ...Object.fromEntries(['name', 'generateName', 'namespace', 'UID', 'resourceVersion'].map(name => [name, string])),
    labels: stringMap,
    annotations: stringMap,
    creationTimestamp: timestamp,
    deletionTimestamp: timestamp,
    deletionGracePeriodSeconds: int,
    generation: int,
    finalizers: listOf(string)
  }),
  spec: objectType('kubernetes.NamespaceSpec', { finalizers: listOf(string) }),
  status: objectType('kubernetes.NamespaceStatus', {
    phase: string,
    conditions: listOf(
      objectType('kubernetes.NamespaceCondition', {
        status: string,
        type: string,
        lastTransitionTime: timestamp,
        message: string,
        reason: string
      })
    )
  })
})

const patchType = objectType('JSONPatch', { op: string, path: string, from: string, value: dyn })

/**
 * Returns a lookup for the types that a mutation can construct: `JSONPatch`, `Object`, and nested types such as
 * `Object.spec`. The `Object` types accept any fields. The same name always yields the same type instance.
 */
function patchTypes(): MessageTypeLookup {
  const cache = new Map<string, Type>([['JSONPatch', patchType]])
  return name => {
    if (!/^(?:Object(?:\..+)?|JSONPatch)$/.test(name)) return undefined
    return cache.getOrInsertComputed(name, () => ({ kind: 'object', name, parameters: [], field: () => dyn }))
  }
}

export class AdmissionEnvironment {
  /** The policy's variables, which expressions read as `variables.NAME`. Each variable may use the ones before it. */
  readonly policyVariables: NamedExpression[] = []
  readonly #variables: VariableTypes
  readonly #gates: Gates | undefined
  readonly #patchTypes = patchTypes()

  constructor({
    hasParams = false,
    hasAuthorizer = true,
    object = dyn,
    params = dyn,
    gates
  }: AdmissionEnvironmentOptions) {
    this.#gates = gates
    const variablesType: Type = {
      kind: 'object',
      name: 'kubernetes.variables',
      parameters: [],
      field: name => {
        const found = this.policyVariables.find(variable => variable.name === name)
        return found === undefined ? undefined : typeof found.compiled === 'string' ? dyn : found.compiled.type
      }
    }
    this.#variables = {
      object,
      oldObject: object,
      request: requestType,
      namespaceObject: namespaceType,
      variables: variablesType,
      ...(hasParams ? { params } : {}),
      ...(hasAuthorizer ? { authorizer: typesByName.Authorizer as Type } : {})
    }
  }

  define(name: string, expression: string): CompiledExpression | string {
    const compiled = this.compile(expression)
    this.policyVariables.push({ name, compiled })
    return compiled
  }

  /** Compiles an expression that returns a partial object or a JSON Patch. */
  compileMutation(expression: string, resultType: 'Object' | 'list(JSONPatch)'): CompiledExpression | string {
    const result = compileExpression(expression, {
      variables: this.#variables,
      gates: this.#gates,
      sizeAt: () => undefined,
      messageTypes: this.#patchTypes
    })
    if (!result.ok) return result.error
    const actualType = formatType(result.compiled.type)
    return actualType === resultType ? result.compiled : `must evaluate to ${resultType} but got ${actualType}`
  }

  /**
   * Returns the compiled expression or an error message. `resultKinds` lists the allowed result types, and an empty
   * list allows any type.
   */
  compile(expression: string, resultKinds: readonly ('bool' | 'string' | 'null')[] = []): CompiledExpression | string {
    const result = compileExpression(expression, {
      variables: this.#variables,
      gates: this.#gates,
      sizeAt: () => undefined
    })
    if (!result.ok) return result.error
    const { type } = result.compiled
    if (resultKinds.length === 0 || resultKinds.some(kind => kind === type.kind)) return result.compiled
    const expectedNames = resultKinds.map(kind => (kind === 'null' ? 'null_type' : kind))
    return `must evaluate to ${expectedNames.length === 1 ? expectedNames[0] : `one of [${expectedNames.join(' ')}]`} but got ${formatType(type)}`
  }
}
