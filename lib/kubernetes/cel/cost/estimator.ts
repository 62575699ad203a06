// Estimates the worst-case cost of an expression over all data that its schema allows. The estimate decides which rules
// a CRD may have, so it matches cel-go (checker/cost.go) even where cel-go is needlessly generous or strict.

import type { CheckedExpression } from '../checking/checker.js'
import { type Type, unwrapOptional } from '../checking/static-datatype-definitions.js'
import type { Overload } from '../library/index.js'
import {
  accumulatorName,
  type Call,
  type Comprehension,
  type Expression,
  type ListLiteral,
  type MapLiteral,
  type Select
} from '../syntax/expression.js'
import { type CostEstimate, costRuleOf, sizeOf } from './function-costs.js'
import { add, exactly, multiply, type Range, unbounded, unboundedRange, union } from './range.js'

/** A variable name, followed by field names and the segments `@items`, `@indices`, `@keys` or `@values`. */
export type SchemaPath = readonly string[]

/** Returns the maximum size of the value at a path in the schema, or undefined if it is unknown. */
export type MaxSizeLookup = (path: SchemaPath) => number | undefined

export const listCost = 10
export const mapCost = 30
export const messageCost = 40

/** The size ranges of the keys and values in a list or map. */
interface EntrySizes {
  readonly kind: 'list' | 'map'
  readonly key: Range
  readonly value: Range
}

interface LocalVariable {
  readonly path: SchemaPath
  readonly size?: Range | undefined
  readonly entrySizes?: EntrySizes | undefined
}

const scalars = new Set(['bool', 'double', 'duration', 'int', 'timestamp', 'uint'])

export const estimateCost = (checked: CheckedExpression, sizeAt: MaxSizeLookup): number =>
  new Estimator(checked, sizeAt).cost(checked.root).max

class Estimator {
  readonly #checked: CheckedExpression
  readonly #sizeAt: MaxSizeLookup
  readonly #paths = new Map<Expression, SchemaPath>()
  readonly #sizes = new Map<Expression, Range>()
  readonly #entrySizes = new Map<Expression, EntrySizes>()
  readonly #costs = new Map<Expression, Range>()
  #locals: ReadonlyMap<string, LocalVariable> = new Map()

  constructor(checked: CheckedExpression, sizeAt: MaxSizeLookup) {
    this.#checked = checked
    this.#sizeAt = sizeAt
  }

  cost(expression: Expression): Range {
    const cached = expression.kind === 'name' ? undefined : this.#costs.get(expression)
    if (cached !== undefined) return cached
    const cost = this.#costOf(expression)
    this.#costs.set(expression, cost)
    return cost
  }

  #costOf(expression: Expression): Range {
    switch (expression.kind) {
      case 'literal':
        return exactly(0)
      case 'name':
        this.#paths.set(expression, this.#locals.get(expression.name)?.path ?? [expression.name])
        return exactly(1)
      case 'select':
        return this.#select(expression)
      case 'call':
        return this.#call(expression)
      case 'list':
        return this.#list(expression)
      case 'map':
        return this.#map(expression)
      case 'message':
        return add(exactly(messageCost), ...expression.fields.map(({ value }) => this.cost(value)))
      case 'fold':
        return this.#fold(expression)
      case 'binding': {
        const cost = add(exactly(listCost), this.cost(expression.value))
        const result = this.#withLocals({ [expression.name]: this.#localOf(expression.value) }, () =>
          this.cost(expression.result)
        )
        this.#copySizes(expression, expression.result)
        return add(cost, result)
      }
    }
  }

  #select(expression: Select): Range {
    const { operand, field, isPresenceTest } = expression
    if (this.#checked.constants.has(expression)) {
      this.#paths.set(expression, [field])
      return exactly(1)
    }
    const cost = this.cost(operand)
    if (isPresenceTest) return cost
    this.#paths.set(expression, [...this.#pathOf(operand), field])
    const { kind } = this.#checked.typeOf(operand)
    return kind === 'map' || kind === 'object' ? add(cost, exactly(1)) : cost
  }

  #call(call: Call): Range {
    const { args } = call
    const argCosts = args.map(arg => this.cost(arg))
    const overloads = this.#checked.overloads.get(call) ?? []
    if (call.name === 'dyn') {
      this.#copySizes(call, args[0] as Expression)
      return add(exactly(1), ...argCosts)
    }
    if (call.name === '_?._') return add(exactly(1), ...argCosts)
    const isMember = call.target !== undefined && !this.#checked.qualifiedNames.has(call)
    const target = isMember ? (call.target as Expression) : undefined
    const targetCost = target === undefined ? exactly(0) : this.cost(target)
    const estimates = overloads.map(overload => this.#estimate(call, target, overload, argCosts))
    const [first, ...rest] = estimates
    if (first === undefined) return exactly(0)
    const cost = rest.reduce((sum, estimate) => union(sum, estimate.cost), first.cost)
    const sizes = estimates.flatMap(({ size }) => (size === undefined ? [] : [size]))
    const size =
      call.name === '_[_]' ? this.#index(call) : sizes.length === 0 ? this.#sizeOf(call) : sizes.reduce(union)
    if (size !== undefined) this.#sizes.set(call, size)
    return add(targetCost, cost)
  }

  #estimate(call: Call, target: Expression | undefined, overload: Overload, costs: readonly Range[]): CostEstimate {
    const { args } = call
    const name = this.#checked.qualifiedNames.get(call) ?? call.name
    const [a = exactly(0), b = exactly(0), c = exactly(0)] = costs
    if (name === '_&&_' || name === '_||_') return { cost: { min: a.min, max: add(a, b).max } }
    if (name === '_?_:_') {
      const [, then, otherwise] = args as [Expression, Expression, Expression]
      this.#setEntrySizes(call, unionEntrySizes(this.#entrySizesOf(then), this.#entrySizesOf(otherwise)))
      return { cost: add(a, union(b, c)), size: union(this.size(then), this.size(otherwise)) }
    }
    if (name === '_+_')
      this.#setEntrySizes(
        call,
        unionEntrySizes(this.#entrySizesOf(args[0] as Expression), this.#entrySizesOf(args[1] as Expression))
      )
    const estimate = costRuleOf(name).estimate({
      target,
      args,
      overload,
      size: arg => this.size(arg),
      typeOf: arg => this.#checked.typeOf(arg),
      itemSize: list => this.#itemSize(list)
    })
    return { ...estimate, cost: add(estimate.cost, ...costs) }
  }

  #index(call: Call): Range | undefined {
    const container = call.args[0] as Expression
    const isList = unwrapOptional(this.#checked.typeOf(container))[0].kind === 'list'
    this.#paths.set(call, [...this.#pathOf(container), isList ? '@items' : '@values'])
    return this.#entrySizesOf(container)?.value ?? this.#sizeOf(call)
  }

  #list(expression: ListLiteral): Range {
    const costs = expression.items.map(({ value }) => this.cost(value))
    const value = this.#unionOfSizes(expression.items.map(item => item.value))
    this.#entrySizes.set(expression, { kind: 'list', key: exactly(1), value })
    return add(exactly(listCost), ...costs)
  }

  #map(expression: MapLiteral): Range {
    const costs = expression.entries.flatMap(({ key, value }) => [this.cost(key), this.cost(value)])
    const key = this.#unionOfSizes(expression.entries.map(entry => entry.key))
    const value = this.#unionOfSizes(expression.entries.map(entry => entry.value))
    this.#entrySizes.set(expression, { kind: 'map', key, value })
    return add(exactly(mapCost), ...costs)
  }

  #unionOfSizes(args: readonly Expression[]): Range {
    return args.length === 0 ? exactly(0) : args.map(arg => this.size(arg)).reduce(union)
  }

  #fold(fold: Comprehension): Range {
    const { range, names, initial, condition, step, result } = fold
    const setupCost = add(this.cost(range), this.cost(initial))
    const path = this.#pathOf(range)
    const entrySizes = this.#entrySizesOf(range)
    const kind = entrySizes?.kind ?? this.#checked.typeOf(range).kind
    const isList = kind === 'list'
    const key: LocalVariable = { path: [...path, isList ? '@indices' : '@keys'], size: entrySizes?.key }
    const value: LocalVariable = { path: [...path, isList ? '@items' : '@values'], size: entrySizes?.value }
    const locals = names.length === 2 ? { [names[0]]: key, [names[1]]: value } : { [names[0]]: isList ? value : key }
    const accumulator = { [accumulatorName]: this.#localOf(initial) }
    const iterationCost = this.#withLocals({ ...accumulator, ...locals }, () =>
      add(this.cost(condition), this.cost(step))
    )
    const resultCost = this.#withLocals(accumulator, () => this.cost(result))
    const count = this.size(range)
    if (initial.kind === 'literal') this.#sizes.set(fold, exactly(1))
    else {
      this.#sizes.set(fold, count)
      this.#setEntrySizes(fold, this.#entrySizesOf(step))
    }
    return add(setupCost, multiply(count, iterationCost), resultCost)
  }

  #withLocals<T>(locals: Readonly<Record<string, LocalVariable>>, work: () => T): T {
    const outer = this.#locals
    this.#locals = new Map([...outer, ...Object.entries(locals)])
    const result = work()
    this.#locals = outer
    return result
  }

  #localOf(expression: Expression): LocalVariable {
    return {
      path: this.#pathOf(expression),
      size: this.#sizeOf(expression),
      entrySizes: this.#entrySizesOf(expression)
    }
  }

  #pathOf(expression: Expression): SchemaPath {
    const local = expression.kind === 'name' ? this.#locals.get(expression.name) : undefined
    return local?.path ?? this.#paths.get(expression) ?? []
  }

  size(expression: Expression): Range {
    return this.#sizeOf(expression) ?? unboundedRange
  }

  #sizeOf(expression: Expression): Range | undefined {
    const cached = this.#sizes.get(expression)
    if (cached !== undefined) return cached
    if (expression.kind === 'literal') return exactly(sizeOf(expression.value))
    if (expression.kind === 'list') return exactly(expression.items.length)
    if (expression.kind === 'map') return exactly(expression.entries.length)
    const path = this.#pathOf(expression)
    const max = path.length === 0 ? undefined : this.#sizeAt(path)
    if (max !== undefined) return { min: 0, max }
    if (isScalar(this.#checked.typeOf(expression))) return exactly(1)
    return expression.kind === 'name' ? this.#locals.get(expression.name)?.size : undefined
  }

  #itemSize(list: Expression): Range | undefined {
    const item = this.#checked.typeOf(list).parameters[0]?.kind
    if (item !== 'string' && item !== 'bytes') return undefined
    const path = this.#pathOf(list)
    const max = path.length === 0 ? undefined : this.#sizeAt([...path, '@items'])
    return { min: 0, max: max ?? unbounded }
  }

  #entrySizesOf(expression: Expression): EntrySizes | undefined {
    const cached = this.#entrySizes.get(expression)
    return cached ?? (expression.kind === 'name' ? this.#locals.get(expression.name)?.entrySizes : undefined)
  }

  #setEntrySizes(expression: Expression, entrySizes: EntrySizes | undefined): void {
    if (entrySizes !== undefined) this.#entrySizes.set(expression, entrySizes)
  }

  #copySizes(to: Expression, from: Expression): void {
    const size = this.#sizeOf(from)
    if (size !== undefined) this.#sizes.set(to, size)
    this.#setEntrySizes(to, this.#entrySizesOf(from))
  }
}

const unionEntrySizes = (a: EntrySizes | undefined, b: EntrySizes | undefined): EntrySizes | undefined =>
  a === undefined || b === undefined
    ? undefined
    : { kind: a.kind, key: union(a.key, b.key), value: union(a.value, b.value) }

function isScalar(type: Type): boolean {
  const [inner, isOptional] = unwrapOptional(type)
  return scalars.has(type.kind) || (isOptional && isScalar(inner))
}
