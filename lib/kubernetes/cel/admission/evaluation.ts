// Evaluates the CEL expressions of one webhook or policy for one request (apiserver,
// pkg/admission/plugin/cel/activation.go).
//
// Evaluation always terminates. All expressions share one cost budget, and exceeding it throws `BudgetExceeded`.

import type { Gates } from '../../feature-gates/index.js'
import type { CompiledExpression } from '../compile.js'
import { evaluationCostMax } from '../cost-limits.js'
import type { Authorizer } from '../library/authorization.js'
import { untypedJsonToValue } from '../schema/schemaless-json-to-value.js'
import { CostExceeded, CostMeter } from '../values/cost-meter.js'
import { ErrorValue, StructValue, type Value } from '../values/value.js'
import type { AdmissionEnvironment } from './environment.js'

/** The values of the CEL variables, as JSON. */
export interface AdmissionVariables {
  readonly object: unknown
  readonly oldObject: unknown
  readonly request: unknown
  readonly namespaceObject?: unknown
  readonly params?: unknown
  readonly authorizer?: Authorizer
  readonly gates?: Gates
}

/** A value, or an error with the same message as upstream's. */
export type ExpressionResult = { readonly value: Value } | { readonly error: string }

export class BudgetExceeded extends Error {
  constructor() {
    super('validation failed due to running out of cost budget, no further validation rules will be run')
  }
}

export class AdmissionEvaluator {
  remainingBudget: number
  readonly #gates: Gates | undefined
  readonly #activation: Readonly<Record<string, Value>>

  constructor(
    environment: AdmissionEnvironment,
    { object, oldObject, request, namespaceObject, params, authorizer, gates }: AdmissionVariables,
    budget: number
  ) {
    this.remainingBudget = budget
    this.#gates = gates
    const activation: Record<string, Value> = {
      object: untypedJsonToValue(object),
      oldObject: untypedJsonToValue(oldObject),
      request: untypedJsonToValue(request),
      namespaceObject: untypedJsonToValue(namespaceObject),
      params: untypedJsonToValue(params),
      ...(authorizer === undefined ? {} : { authorizer })
    }
    activation.variables = new LazyVariables(environment, name => this.#evaluateVariable(environment, name))
    this.#activation = activation
  }

  evaluate(expression: string, compiled: CompiledExpression | string): ExpressionResult {
    if (typeof compiled === 'string') return { error: `compilation error: ${compiled}` }
    const value = this.#run(compiled)
    return value instanceof ErrorValue
      ? { error: `expression '${expression}' resulted in error: ${value.text}` }
      : { value }
  }

  #run({ program }: CompiledExpression): Value {
    const meter = new CostMeter(evaluationCostMax, this.#gates)
    let value: Value
    try {
      value = program.run(this.#activation, meter)
    } catch (error) {
      if (!(error instanceof CostExceeded)) throw error
      value = new ErrorValue(error.message)
    }
    this.remainingBudget -= meter.cost
    if (this.remainingBudget < 0) throw new BudgetExceeded()
    return value
  }

  #evaluateVariable(environment: AdmissionEnvironment, name: string): Value | undefined {
    const found = environment.policyVariables.find(variable => variable.name === name)
    if (found === undefined) return undefined
    if (typeof found.compiled === 'string')
      return new ErrorValue(`composited variable "${name}" fails to compile: ${found.compiled}`)
    const value = this.#run(found.compiled)
    return value instanceof ErrorValue
      ? new ErrorValue(`composited variable "${name}" fails to evaluate: ${value.text}`)
      : value
  }
}

/** The value of `variables`. Each policy variable is evaluated once, on first access. */
class LazyVariables extends StructValue {
  readonly type = { kind: 'object', name: 'kubernetes.variables', parameters: [] } as const
  readonly size: number
  readonly #cache = new Map<string, Value | undefined>()
  readonly #evaluateVariable: (name: string) => Value | undefined

  constructor({ policyVariables }: AdmissionEnvironment, evaluateVariable: (name: string) => Value | undefined) {
    super()
    this.size = policyVariables.length
    this.#evaluateVariable = evaluateVariable
  }

  get(name: string): Value | undefined {
    return this.#cache.getOrInsertComputed(name, () => this.#evaluateVariable(name))
  }

  equals(other: StructValue): boolean {
    return other === this
  }
}
