// Evaluates the CEL expressions of one webhook or policy for one request (apiserver,
// pkg/admission/plugin/cel/activation.go).
//
// Evaluation always terminates. All expressions share one cost budget, and exceeding it throws `BudgetExceeded`.

import type { Gates } from '../../gates/index.js'
import type { Compiled } from '../compile.js'
import type { Authorizer } from '../library/authorization.js'
import { evaluationCostMax } from '../limits.js'
import { readUntyped } from '../schema/untyped.js'
import { CostExceeded, Meter } from '../values/meter.js'
import { Failure, Structure, type Value } from '../values/value.js'
import type { Environment } from './environment.js'

/** The values of the CEL variables, as JSON. */
export interface Subject {
  readonly object: unknown
  readonly oldObject: unknown
  readonly request: unknown
  readonly namespaceObject?: unknown
  readonly params?: unknown
  readonly authorizer?: Authorizer
  readonly gates?: Gates
}

/** A value, or an error with the same message as upstream's. */
export type Evaluated = { readonly value: Value } | { readonly fault: string }

export class BudgetExceeded extends Error {
  constructor() {
    super('validation failed due to running out of cost budget, no further validation rules will be run')
  }
}

export class Evaluation {
  left: number
  readonly #gates: Gates | undefined
  readonly #names: Readonly<Record<string, Value>>

  constructor(
    environment: Environment,
    { object, oldObject, request, namespaceObject, params, authorizer, gates }: Subject,
    budget: number
  ) {
    this.left = budget
    this.#gates = gates
    const names: Record<string, Value> = {
      object: readUntyped(object),
      oldObject: readUntyped(oldObject),
      request: readUntyped(request),
      namespaceObject: readUntyped(namespaceObject),
      params: readUntyped(params),
      ...(authorizer === undefined ? {} : { authorizer })
    }
    names.variables = new Defined(environment, name => this.#define(environment, name))
    this.#names = names
  }

  evaluate(expression: string, compiled: Compiled | string): Evaluated {
    if (typeof compiled === 'string') return { fault: `compilation error: ${compiled}` }
    const value = this.#run(compiled)
    return value instanceof Failure ? { fault: `expression '${expression}' resulted in error: ${value.text}` } : { value }
  }

  #run({ program }: Compiled): Value {
    const meter = new Meter(evaluationCostMax, this.#gates)
    let value: Value
    try {
      value = program.run(this.#names, meter)
    } catch (error) {
      if (!(error instanceof CostExceeded)) throw error
      value = new Failure(error.message)
    }
    this.left -= meter.cost
    if (this.left < 0) throw new BudgetExceeded()
    return value
  }

  #define(environment: Environment, name: string): Value | undefined {
    const found = environment.defined.find(one => one.name === name)
    if (found === undefined) return undefined
    if (typeof found.compiled === 'string') return new Failure(`composited variable "${name}" fails to compile: ${found.compiled}`)
    const value = this.#run(found.compiled)
    return value instanceof Failure ? new Failure(`composited variable "${name}" fails to evaluate: ${value.text}`) : value
  }
}

/** The value of `variables`. Each policy variable is evaluated once, on first access. */
class Defined extends Structure {
  readonly type = { kind: 'object', name: 'kubernetes.variables', parts: [] } as const
  readonly size: number
  readonly #known = new Map<string, Value | undefined>()
  readonly #define: (name: string) => Value | undefined

  constructor({ defined }: Environment, define: (name: string) => Value | undefined) {
    super()
    this.size = defined.length
    this.#define = define
  }

  get(name: string): Value | undefined {
    if (!this.#known.has(name)) this.#known.set(name, this.#define(name))
    return this.#known.get(name)
  }

  equals(other: Structure): boolean {
    return other === this
  }
}
