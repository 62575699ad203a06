// The type checker infers the type of every subexpression and finds the candidate overloads of each call. Its error
// messages match cel-go's (checker/checker.go). It continues after an error, so that the author sees all errors at
// once.

import type { Gates } from '../../gates/index.js'
import { functionsOf, type Overload, typeNames } from '../library/index.js'
import {
  type Binding,
  type Call,
  type Expression,
  type Fold,
  gathered,
  type ListLiteral,
  type MapLiteral,
  type MessageLiteral,
  type Select
} from '../syntax/expression.js'
import { dottedName } from '../syntax/parser.js'
import type { SourceFault } from '../syntax/source.js'
import { typeOf } from '../values/kind.js'
import { TypeValue } from '../values/value.js'
import {
  formatArguments,
  formatType,
  isOpen,
  isSameType,
  listOf,
  mapOf,
  optionalOf,
  type Type,
  typeOfType,
  types,
  unwrap
} from './typing.js'
import { moreGeneral, Unifier } from './unifier.js'

export interface Checked {
  readonly root: Expression
  readonly type: Type
  readonly typeOf: (expression: Expression) => Type
  /** The candidate overloads of each call. The argument values select one of them at run time. */
  readonly overloads: ReadonlyMap<Expression, readonly Overload[]>
  /** The qualified function name of each call whose target is a namespace rather than a value, such as `ip.isCanonical(…)`. */
  readonly fullNames: ReadonlyMap<Expression, string>
  /** The identifiers that denote a type, such as `int` or `google.protobuf.Duration`. */
  readonly constants: ReadonlyMap<Expression, TypeValue>
  /** The names of the variables that the expression references. */
  readonly variables: ReadonlySet<string>
}

export type Variables = Readonly<Record<string, Type>>
/** Looks up an object type that an expression may construct with a message literal. */
export type Messages = (name: string) => Type | undefined

const nameable: Readonly<Record<string, Type>> = {
  ...Object.fromEntries(['bool', 'int', 'uint', 'double', 'string', 'bytes'].map(name => [name, typeNames[name] as Type])),
  list: listOf(types.dyn),
  map: mapOf(types.dyn, types.dyn),
  type: typeOfType(types.dyn),
  null_type: types.null,
  optional_type: optionalOf(types.dyn),
  'google.protobuf.Duration': types.duration,
  'google.protobuf.Timestamp': types.timestamp,
  ...Object.fromEntries(['IP', 'CIDR', 'Quantity', 'URL', 'Semver', 'Format'].map(name => [typeNames[name]?.name, typeNames[name] as Type]))
}

export function check(
  root: Expression,
  variables: Variables,
  messages?: Messages,
  gates?: Gates
): { readonly checked: Checked; readonly faults: readonly SourceFault[] } {
  const checker = new Checker(variables, messages, gates)
  const type = checker.check(root)
  const checked: Checked = {
    root,
    type: checker.unifier.resolve(type, true),
    typeOf: expression => checker.unifier.resolve(checker.known.get(expression) ?? types.dyn, true),
    overloads: checker.overloads,
    fullNames: checker.fullNames,
    constants: checker.constants,
    variables: checker.used
  }
  return { checked, faults: checker.faults }
}

class Checker {
  readonly unifier = new Unifier()
  readonly known = new Map<Expression, Type>()
  readonly overloads = new Map<Expression, readonly Overload[]>()
  readonly fullNames = new Map<Expression, string>()
  readonly constants = new Map<Expression, TypeValue>()
  readonly used = new Set<string>()
  readonly faults: SourceFault[] = []
  readonly #variables: Variables
  readonly #messages: Messages
  readonly #gates: Gates | undefined
  #scope: ReadonlyMap<string, Type> = new Map()

  constructor(variables: Variables, messages: Messages = noMessages, gates?: Gates) {
    this.#gates = gates
    this.#variables = variables
    this.#messages = messages
  }

  /** Results are cached, so a node that a macro expansion uses twice is checked only once. */
  check(expression: Expression): Type {
    const before = expression.kind === 'name' ? undefined : this.known.get(expression)
    if (before !== undefined) return before
    const type = this.#typeOf(expression)
    this.known.set(expression, type)
    return type
  }

  #typeOf(expression: Expression): Type {
    switch (expression.kind) {
      case 'literal':
        return typeOf(expression.value)
      case 'name':
        return this.#name(expression, expression.name) ?? this.#fault(expression.at, undeclared(expression.name))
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

  #fault(at: number, text: string): Type {
    this.faults.push({ at, text })
    return types.error
  }

  #name(expression: Expression, name: string): Type | undefined {
    const local = this.#scope.get(name)
    if (local !== undefined) return local
    if (Object.hasOwn(this.#variables, name)) {
      this.used.add(name)
      return this.#variables[name]
    }
    if (!Object.hasOwn(nameable, name)) return undefined
    const value = new TypeValue(nameable[name] as Type)
    this.constants.set(expression, value)
    return typeOfType(value.type)
  }

  #select(expression: Select): Type {
    const name = expression.isTest ? undefined : dottedName(expression)
    const constant = name === undefined || !name.includes('.') || !Object.hasOwn(nameable, name) ? undefined : this.#name(expression, name)
    if (constant !== undefined) return constant
    const type = this.#field(expression, expression.operand, expression.field)
    return expression.isTest ? types.bool : type
  }

  #field({ at }: Expression, operand: Expression, field: string): Type {
    const [target, isOptional] = unwrap(this.unifier.resolve(this.check(operand)))
    const type = this.#fieldOf(at, target, field)
    return isOptional ? optionalOf(type) : type
  }

  #fieldOf(at: number, target: Type, field: string): Type {
    if (target.kind === 'map') return target.parts[1] as Type
    if (target.field !== undefined) return target.field(field) ?? this.#fault(at, `undefined field '${field}'`)
    if (target.kind === 'variable') this.unifier.isAssignable(types.dyn, target)
    else if (!isOpen(target)) this.#fault(at, `type '${formatType(target)}' does not support field selection`)
    return types.dyn
  }

  #call(call: Call): Type {
    const { name, parts, target, at } = call
    if (name === '_?._') {
      const [operand, field] = parts as [Expression, Expression & { value: string }]
      const type = this.#field(call, operand, field.value)
      return type.kind === 'optional' ? type : optionalOf(type)
    }
    const taken = parts.map(part => this.check(part))
    if (target === undefined) {
      const functions = functionsOf(name, this.#gates)
      return functions === undefined ? this.#fault(at, undeclared(name)) : this.#resolve(call, name, functions, taken, false)
    }
    const prefix = dottedName(target)
    const fullName = `${prefix}.${name}`
    // As in upstream, the `jsonpatch` functions are available only to mutation expressions.
    const isUnknown = prefix === undefined || (prefix === 'jsonpatch' && this.#messages === noMessages)
    const global = isUnknown ? undefined : functionsOf(fullName, this.#gates)
    if (global !== undefined) {
      this.fullNames.set(call, fullName)
      return this.#resolve(call, fullName, global, taken, false)
    }
    const own = this.check(target)
    const members = functionsOf(name, this.#gates)
    return members === undefined ? this.#fault(at, undeclared(name)) : this.#resolve(call, name, members, [own, ...taken], true)
  }

  #resolve(call: Call, name: string, functions: readonly Overload[], taken: readonly Type[], isMember: boolean): Type {
    const fitting: Overload[] = []
    let type: Type | undefined
    for (const overload of functions) {
      if (overload.isMember !== isMember) continue
      const { takes, gives } = overload.hasVariables ? this.#renamed(overload) : overload
      if (!this.unifier.areAssignable(taken, takes)) continue
      fitting.push(overload)
      const result = this.unifier.resolve(gives)
      if (type === undefined) type = result
      else if (type.kind !== 'dyn' && !isSameType(type, result)) type = types.dyn
    }
    this.overloads.set(call, fitting)
    if (type !== undefined) return type
    const given = formatArguments(
      taken.map(one => this.unifier.resolve(one, true)),
      isMember
    )
    return this.#fault(call.at, `found no matching overload for '${name}' applied to '${given}'`)
  }

  /** Returns the signature with fresh type variables, because `A` can be a different type in every call. */
  #renamed({ takes, gives }: Overload): Pick<Overload, 'takes' | 'gives'> {
    const names = new Map<string, Type>()
    const rename = (type: Type): Type => {
      if (type.kind !== 'variable') return type.parts.length === 0 ? type : { ...type, parts: type.parts.map(rename) }
      const known = names.get(type.name) ?? this.unifier.fresh()
      names.set(type.name, known)
      return known
    }
    return { takes: takes.map(rename), gives: rename(gives) }
  }

  #list({ items }: ListLiteral): Type {
    let type: Type | undefined
    for (const { value, isOptional } of items) type = this.#join(type, this.#entry(value, isOptional))
    return listOf(type ?? this.unifier.fresh())
  }

  #map({ entries }: MapLiteral): Type {
    let [keys, values]: (Type | undefined)[] = []
    for (const { key, value, isOptional } of entries) {
      keys = this.#join(keys, this.check(key))
      values = this.#join(values, this.#entry(value, isOptional))
    }
    return mapOf(keys ?? this.unifier.fresh(), values ?? this.unifier.fresh())
  }

  #message({ name, fields, at }: MessageLiteral): Type {
    const type = this.#messages(name)
    if (type === undefined) return this.#fault(at, undeclared(name))
    for (const { name: field, value, isOptional, at: colon } of fields) {
      const wanted = type.field?.(field)
      const given = this.#entry(value, isOptional)
      if (wanted !== undefined && this.unifier.isAssignable(wanted, given)) continue
      const [expected, found] = [wanted === undefined ? '' : formatType(wanted), formatType(this.unifier.resolve(given, true))]
      this.#fault(colon, `expected type of field '${field}' is '${expected}' but provided type is '${found}'`)
    }
    return type
  }

  #entry(value: Expression, isOptional: boolean): Type {
    const type = this.check(value)
    if (!isOptional) return type
    const [inner, hasValue] = unwrap(this.unifier.resolve(type))
    if (!hasValue && !isOpen(inner)) {
      this.#fault(value.at, `expected type '${formatType(optionalOf(inner))}' but found '${formatType(inner)}'`)
    }
    return inner
  }

  #join(type: Type | undefined, next: Type): Type {
    if (type === undefined) return next
    return this.unifier.isAssignable(type, next) ? moreGeneral(type, next) : types.dyn
  }

  #fold({ range, names, initial, condition, step, result }: Fold): Type {
    const over = this.unifier.resolve(this.check(range))
    const sofar = this.check(initial)
    const [first, second] = this.#iterated(over, range.at)
    const outer = this.#scope
    this.#scope = new Map(outer).set(gathered, sofar)
    const inner = new Map(this.#scope)
    if (names.length === 1) inner.set(names[0], over.kind === 'list' ? second : first)
    else inner.set(names[0], first).set(names[1], second)
    const withResult = this.#scope
    this.#scope = inner
    this.#demand(condition, types.bool)
    this.#demand(step, sofar)
    this.#scope = withResult
    const type = this.check(result)
    this.#scope = outer
    return this.unifier.resolve(type)
  }

  /** Returns the index and item types of a list, or the key and value types of a map. */
  #iterated(over: Type, at: number): readonly [Type, Type] {
    if (over.kind === 'list') return [types.int, over.parts[0] as Type]
    if (over.kind === 'map') return [over.parts[0] as Type, over.parts[1] as Type]
    if (over.kind === 'variable') this.unifier.isAssignable(types.dyn, over)
    else if (!isOpen(over)) {
      const fault = `expression of type '${formatType(over)}' cannot be range of a comprehension (must be list, map, or dynamic)`
      return [this.#fault(at, fault), types.error]
    }
    return [types.dyn, types.dyn]
  }

  #demand(expression: Expression, wanted: Type): void {
    const found = this.check(expression)
    if (this.unifier.isAssignable(wanted, found)) return
    const [expected, given] = [wanted, found].map(type => formatType(this.unifier.resolve(type, true)))
    this.#fault(expression.at, `expected type '${expected}' but found '${given}'`)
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

const noMessages: Messages = () => undefined
const undeclared = (name: string): string => `undeclared reference to '${name}' (in container '')`
