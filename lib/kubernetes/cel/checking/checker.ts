// The type checker infers the type of every subexpression and finds the candidate overloads of each call. Its error
// messages match cel-go's (checker/checker.go). It continues after an error, so that the author sees all errors at
// once.

import type { Gates } from '../../feature-gates/index.js'
import { findOverloads, type Overload, typesByName } from '../library/index.js'
import {
  accumulatorName,
  type Binding,
  type Call,
  type Comprehension,
  type Expression,
  type ListLiteral,
  type MapLiteral,
  type MessageLiteral,
  type Select
} from '../syntax/expression.js'
import { dottedName } from '../syntax/parser.js'
import type { SourceError } from '../syntax/source-errors.js'
import { typeOf } from '../values/runtime-typing.js'
import { TypeValue } from '../values/value.js'
import {
  formatArguments,
  formatType,
  isDynOrError,
  isSameType,
  listOf,
  mapOf,
  optionalOf,
  type Type,
  typeOfType,
  types,
  unwrapOptional
} from './static-datatype-definitions.js'
import { moreGeneral, Unifier } from './unifier.js'

export interface CheckedExpression {
  readonly root: Expression
  readonly type: Type
  readonly typeOf: (expression: Expression) => Type
  /** The candidate overloads of each call. The argument values select one of them at run time. */
  readonly overloads: ReadonlyMap<Expression, readonly Overload[]>
  /**
   * The qualified function name of each call whose target is a namespace rather than a value, such as
   * `ip.isCanonical(…)`.
   */
  readonly qualifiedNames: ReadonlyMap<Expression, string>
  /** The identifiers that denote a type, such as `int` or `google.protobuf.Duration`. */
  readonly constants: ReadonlyMap<Expression, TypeValue>
  /** The names of the variables that the expression references. */
  readonly variables: ReadonlySet<string>
}

export type VariableTypes = Readonly<Record<string, Type>>
/** Looks up an object type that an expression may construct with a message literal. */
export type MessageTypeLookup = (name: string) => Type | undefined

const typeConstants: Readonly<Record<string, Type>> = {
  ...Object.fromEntries(
    ['bool', 'int', 'uint', 'double', 'string', 'bytes'].map(name => [name, typesByName[name] as Type])
  ),
  list: listOf(types.dyn),
  map: mapOf(types.dyn, types.dyn),
  type: typeOfType(types.dyn),
  null_type: types.null,
  optional_type: optionalOf(types.dyn),
  'google.protobuf.Duration': types.duration,
  'google.protobuf.Timestamp': types.timestamp,
  ...Object.fromEntries(
    ['IP', 'CIDR', 'Quantity', 'URL', 'Semver', 'Format'].map(name => [
      typesByName[name]?.name,
      typesByName[name] as Type
    ])
  )
}

export function typeCheck(
  root: Expression,
  variables: VariableTypes,
  messages?: MessageTypeLookup,
  gates?: Gates
): { readonly checked: CheckedExpression; readonly errors: readonly SourceError[] } {
  const checker = new Checker(variables, messages, gates)
  const type = checker.check(root)
  const checked: CheckedExpression = {
    root,
    type: checker.unifier.resolve(type, true),
    typeOf: expression => checker.unifier.resolve(checker.expressionTypes.get(expression) ?? types.dyn, true),
    overloads: checker.overloads,
    qualifiedNames: checker.qualifiedNames,
    constants: checker.constants,
    variables: checker.usedVariables
  }
  return { checked, errors: checker.errors }
}

class Checker {
  readonly unifier = new Unifier()
  readonly expressionTypes = new Map<Expression, Type>()
  readonly overloads = new Map<Expression, readonly Overload[]>()
  readonly qualifiedNames = new Map<Expression, string>()
  readonly constants = new Map<Expression, TypeValue>()
  readonly usedVariables = new Set<string>()
  readonly errors: SourceError[] = []
  readonly #variables: VariableTypes
  readonly #messages: MessageTypeLookup
  readonly #gates: Gates | undefined
  #scope: ReadonlyMap<string, Type> = new Map()

  constructor(variables: VariableTypes, messages: MessageTypeLookup = noMessages, gates?: Gates) {
    this.#gates = gates
    this.#variables = variables
    this.#messages = messages
  }

  /** Results are cached, so a node that a macro expansion uses twice is checked only once. */
  check(expression: Expression): Type {
    const cached = expression.kind === 'name' ? undefined : this.expressionTypes.get(expression)
    if (cached !== undefined) return cached
    const type = this.#typeOf(expression)
    this.expressionTypes.set(expression, type)
    return type
  }

  #typeOf(expression: Expression): Type {
    switch (expression.kind) {
      case 'literal':
        return typeOf(expression.value)
      case 'name':
        return (
          this.#name(expression, expression.name) ??
          this.#reportError(expression.at, undeclaredMessage(expression.name))
        )
      case 'select':
        return this.#select(expression)
      case 'call':
        return this.#call(expression)
      case 'list':
        return this.#list(expression)
      case 'map':
        return this.#map(expression)
      case 'message':
        return this.#message(expression)
      case 'fold':
        return this.#fold(expression)
      case 'binding':
        return this.#binding(expression)
    }
  }

  #reportError(at: number, text: string): Type {
    this.errors.push({ at, text })
    return types.error
  }

  #name(expression: Expression, name: string): Type | undefined {
    const local = this.#scope.get(name)
    if (local !== undefined) return local
    if (Object.hasOwn(this.#variables, name)) {
      this.usedVariables.add(name)
      return this.#variables[name]
    }
    if (!Object.hasOwn(typeConstants, name)) return undefined
    const value = new TypeValue(typeConstants[name] as Type)
    this.constants.set(expression, value)
    return typeOfType(value.type)
  }

  #select(expression: Select): Type {
    const name = expression.isPresenceTest ? undefined : dottedName(expression)
    const constant =
      name === undefined || !name.includes('.') || !Object.hasOwn(typeConstants, name)
        ? undefined
        : this.#name(expression, name)
    if (constant !== undefined) return constant
    const type = this.#field(expression, expression.operand, expression.field)
    return expression.isPresenceTest ? types.bool : type
  }

  #field({ at }: Expression, operand: Expression, field: string): Type {
    const [target, isOptional] = unwrapOptional(this.unifier.resolve(this.check(operand)))
    const type = this.#fieldOf(at, target, field)
    return isOptional ? optionalOf(type) : type
  }

  #fieldOf(at: number, target: Type, field: string): Type {
    if (target.kind === 'map') return target.parameters[1] as Type
    if (target.field !== undefined) return target.field(field) ?? this.#reportError(at, `undefined field '${field}'`)
    if (target.kind === 'variable') this.unifier.isAssignable(types.dyn, target)
    else if (!isDynOrError(target))
      this.#reportError(at, `type '${formatType(target)}' does not support field selection`)
    return types.dyn
  }

  #call(call: Call): Type {
    const { name, args, target, at } = call
    if (name === '_?._') {
      const [operand, field] = args as [Expression, Expression & { value: string }]
      const type = this.#field(call, operand, field.value)
      return type.kind === 'optional' ? type : optionalOf(type)
    }
    const argTypes = args.map(arg => this.check(arg))
    if (target === undefined) {
      const functions = findOverloads(name, this.#gates)
      return functions === undefined
        ? this.#reportError(at, undeclaredMessage(name))
        : this.#resolveOverload(call, name, functions, argTypes, false)
    }
    const prefix = dottedName(target)
    const fullName = `${prefix}.${name}`
    // As in upstream, the `jsonpatch` functions are available only to mutation expressions.
    const isUnknown = prefix === undefined || (prefix === 'jsonpatch' && this.#messages === noMessages)
    const global = isUnknown ? undefined : findOverloads(fullName, this.#gates)
    if (global !== undefined) {
      this.qualifiedNames.set(call, fullName)
      return this.#resolveOverload(call, fullName, global, argTypes, false)
    }
    const receiverType = this.check(target)
    const members = findOverloads(name, this.#gates)
    return members === undefined
      ? this.#reportError(at, undeclaredMessage(name))
      : this.#resolveOverload(call, name, members, [receiverType, ...argTypes], true)
  }

  #resolveOverload(
    call: Call,
    name: string,
    functions: readonly Overload[],
    argTypes: readonly Type[],
    isMember: boolean
  ): Type {
    const matching: Overload[] = []
    let type: Type | undefined
    for (const overload of functions) {
      if (overload.isMember !== isMember) continue
      const { paramTypes, resultType } = overload.hasTypeVariables ? this.#withFreshVariables(overload) : overload
      if (!this.unifier.areAssignable(argTypes, paramTypes)) continue
      matching.push(overload)
      const result = this.unifier.resolve(resultType)
      if (type === undefined) type = result
      else if (type.kind !== 'dyn' && !isSameType(type, result)) type = types.dyn
    }
    this.overloads.set(call, matching)
    if (type !== undefined) return type
    const argsText = formatArguments(
      argTypes.map(argType => this.unifier.resolve(argType, true)),
      isMember
    )
    return this.#reportError(call.at, `found no matching overload for '${name}' applied to '${argsText}'`)
  }

  /** Returns the signature with fresh type variables, because `A` can be a different type in every call. */
  #withFreshVariables({ paramTypes, resultType }: Overload): Pick<Overload, 'paramTypes' | 'resultType'> {
    const names = new Map<string, Type>()
    const rename = (type: Type): Type => {
      if (type.kind !== 'variable')
        return type.parameters.length === 0 ? type : { ...type, parameters: type.parameters.map(rename) }
      return names.getOrInsertComputed(type.name, () => this.unifier.freshVariable())
    }
    return { paramTypes: paramTypes.map(rename), resultType: rename(resultType) }
  }

  #list({ items }: ListLiteral): Type {
    let type: Type | undefined
    for (const { value, isOptional } of items) type = this.#join(type, this.#entry(value, isOptional))
    return listOf(type ?? this.unifier.freshVariable())
  }

  #map({ entries }: MapLiteral): Type {
    let [keys, values]: (Type | undefined)[] = []
    for (const { key, value, isOptional } of entries) {
      keys = this.#join(keys, this.check(key))
      values = this.#join(values, this.#entry(value, isOptional))
    }
    return mapOf(keys ?? this.unifier.freshVariable(), values ?? this.unifier.freshVariable())
  }

  #message({ name, fields, at }: MessageLiteral): Type {
    const type = this.#messages(name)
    if (type === undefined) return this.#reportError(at, undeclaredMessage(name))
    for (const { name: field, value, isOptional, at: colon } of fields) {
      const expectedType = type.field?.(field)
      const actual = this.#entry(value, isOptional)
      if (expectedType !== undefined && this.unifier.isAssignable(expectedType, actual)) continue
      const [expected, found] = [
        expectedType === undefined ? '' : formatType(expectedType),
        formatType(this.unifier.resolve(actual, true))
      ]
      this.#reportError(colon, `expected type of field '${field}' is '${expected}' but provided type is '${found}'`)
    }
    return type
  }

  #entry(value: Expression, isOptional: boolean): Type {
    const type = this.check(value)
    if (!isOptional) return type
    const [inner, hasValue] = unwrapOptional(this.unifier.resolve(type))
    if (!hasValue && !isDynOrError(inner)) {
      this.#reportError(value.at, `expected type '${formatType(optionalOf(inner))}' but found '${formatType(inner)}'`)
    }
    return inner
  }

  #join(type: Type | undefined, next: Type): Type {
    if (type === undefined) return next
    return this.unifier.isAssignable(type, next) ? moreGeneral(type, next) : types.dyn
  }

  #fold({ range, names, initial, condition, step, result }: Comprehension): Type {
    const rangeType = this.unifier.resolve(this.check(range))
    const accumulatorType = this.check(initial)
    const [first, second] = this.#iterationTypes(rangeType, range.at)
    const outer = this.#scope
    this.#scope = new Map(outer).set(accumulatorName, accumulatorType)
    const inner = new Map(this.#scope)
    if (names.length === 1) inner.set(names[0], rangeType.kind === 'list' ? second : first)
    else inner.set(names[0], first).set(names[1], second)
    const withResult = this.#scope
    this.#scope = inner
    this.#expectType(condition, types.bool)
    this.#expectType(step, accumulatorType)
    this.#scope = withResult
    const type = this.check(result)
    this.#scope = outer
    return this.unifier.resolve(type)
  }

  /** Returns the index and item types of a list, or the key and value types of a map. */
  #iterationTypes(rangeType: Type, at: number): readonly [Type, Type] {
    if (rangeType.kind === 'list') return [types.int, rangeType.parameters[0] as Type]
    if (rangeType.kind === 'map') return [rangeType.parameters[0] as Type, rangeType.parameters[1] as Type]
    if (rangeType.kind === 'variable') this.unifier.isAssignable(types.dyn, rangeType)
    else if (!isDynOrError(rangeType)) {
      const message = `expression of type '${formatType(rangeType)}' cannot be range of a comprehension (must be list, map, or dynamic)`
      return [this.#reportError(at, message), types.error]
    }
    return [types.dyn, types.dyn]
  }

  #expectType(expression: Expression, expectedType: Type): void {
    const found = this.check(expression)
    if (this.unifier.isAssignable(expectedType, found)) return
    const [expected, actual] = [expectedType, found].map(type => formatType(this.unifier.resolve(type, true)))
    this.#reportError(expression.at, `expected type '${expected}' but found '${actual}'`)
  }

  #binding({ name, value, result }: Binding): Type {
    const type = this.check(value)
    const outer = this.#scope
    this.#scope = new Map(outer).set(name, type)
    const found = this.check(result)
    this.#scope = outer
    return found
  }
}

const noMessages: MessageTypeLookup = () => undefined
const undeclaredMessage = (name: string): string => `undeclared reference to '${name}' (in container '')`
