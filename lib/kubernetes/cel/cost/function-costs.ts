// Defines the cost of each CEL function in terms of the size of its arguments. A rule computes both an estimate from
// the schema's limits and the actual cost at run time. A function without a rule costs 1.
//
// The numbers come from upstream, because they decide which validation rules a CRD may have (apiserver,
// pkg/cel/library/cost.go; cel-go, checker/cost.go and interpreter/runtimecost.go).

import type { Type } from '../checking/static-datatype-definitions.js'
import type { Overload } from '../library/index.js'
import { NamedFormat } from '../library/named-formats.js'
import type { Expression } from '../syntax/expression.js'
import { List, MapValue, OpaqueValue, Optional, StructValue, type Value } from '../values/value.js'
import { add, exactly, multiply, type Range, scale, unbounded, unboundedRange } from './range.js'

/** Cost per scanned character, and per character of a regular expression. */
export const costPerCharacter = 0.1
const costPerPatternCharacter = 0.25
/** Upstream's estimate of the length of the longest regular expression among the named formats. */
const formatPatternSize = 128

export interface CallToEstimate {
  readonly target: Expression | undefined
  readonly args: readonly Expression[]
  readonly overload: Overload
  size(arg: Expression): Range
  typeOf(arg: Expression): Type
  /** The size range of a list's items, or undefined if they are neither strings nor bytes. */
  itemSize(list: Expression): Range | undefined
}

/** The estimated cost of a call, and the size of its result if that is known. */
export interface CostEstimate {
  readonly cost: Range
  readonly size?: Range
}

export interface CostRule {
  estimate(call: CallToEstimate): CostEstimate
  /** Returns the run-time cost of a call. For a member function, the first argument is the receiver. */
  actual(args: readonly Value[], result: Value): number
}

export function sizeOf(value: Value | undefined): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length
  if (
    value instanceof List ||
    value instanceof MapValue ||
    value instanceof StructValue ||
    value instanceof OpaqueValue
  )
    return value.size
  return value instanceof Optional && value.value !== undefined ? sizeOf(value.value) : 1
}

const unitCostRule: CostRule = { estimate: () => ({ cost: exactly(1) }), actual: () => 1 }
const scanCostOf = (value: Value | undefined): number => Math.ceil(sizeOf(value) * costPerCharacter)
const firstOperand = ({ target, args }: CallToEstimate): Expression => target ?? (args[0] as Expression)

/** The rule for a function that scans its string `times` times. */
const scanRule = (times: number, keepsSize = false): CostRule => ({
  estimate: call => {
    const size = call.size(firstOperand(call))
    return { cost: scale(size, times * costPerCharacter), ...(keepsSize ? { size } : {}) }
  },
  actual: ([text]) => Math.ceil(sizeOf(text) * times * costPerCharacter)
})

const traversalRule: CostRule = {
  estimate: call => {
    const list = firstOperand(call)
    const size = call.size(list)
    if (call.overload.paramTypes[0]?.kind !== 'list') return { cost: scale(size, costPerCharacter) }
    const stringSizes = call.itemSize(list)
    return {
      cost: multiply(
        size,
        stringSizes === undefined ? exactly(1) : add(exactly(1), scale(stringSizes, costPerCharacter))
      )
    }
  },
  actual: ([value]) => traversalCost(value as Value)
}

function traversalCost(value: Value): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return Math.floor(value.length * costPerCharacter)
  if (value instanceof List) return value.items.reduce<number>((sum, item) => sum + traversalCost(item), 0)
  if (!(value instanceof MapValue)) return 1
  let sum = 0
  for (const entry of value.entries.values()) sum += traversalCost(entry.key) + traversalCost(entry.value)
  return sum
}

/** One is added to the length of the string, so that matching an empty string is not free. */
const regexRule = (hasResultSize: boolean): CostRule => ({
  estimate: call => {
    const [text, pattern] = (call.target === undefined ? call.args : [call.target, ...call.args]) as [
      Expression,
      Expression
    ]
    const size = call.size(text)
    const cost = multiply(
      scale(add(size, exactly(1)), costPerCharacter),
      scale(call.size(pattern), costPerPatternCharacter)
    )
    return { cost, ...(hasResultSize ? { size: { min: 0, max: size.max } } : {}) }
  },
  actual: ([text, pattern]) =>
    Math.ceil((1 + sizeOf(text)) * costPerCharacter) * Math.ceil(sizeOf(pattern) * costPerPatternCharacter)
})

function replacedSize(text: Range, old: Range, replacement: Range): Range {
  const longest =
    old.min === 0
      ? text.max + (text.max + 1) * replacement.max
      : replacement.max <= old.min
        ? text.max
        : Math.ceil(text.max / old.min) * replacement.max
  const shortest =
    old.max === 0
      ? text.min + (text.min + 1) * replacement.min
      : old.max <= replacement.min
        ? text.min
        : Math.ceil(text.min / old.max) * replacement.min
  return { min: Math.min(shortest, unbounded), max: Math.min(longest, unbounded) }
}

const joinRule: CostRule = {
  estimate: call => {
    const list = firstOperand(call)
    const count = call.size(list)
    const stringSizes = multiply(count, call.itemSize(list) ?? unboundedRange)
    const [separator] = call.args
    const gaps = { min: Math.max(0, count.min - 1), max: Math.max(0, count.max - 1) }
    const size = separator === undefined ? stringSizes : add(stringSizes, multiply(call.size(separator), gaps))
    return { cost: scale(size, costPerCharacter), size }
  },
  actual: (_, result) => Math.ceil(sizeOf(result) * 2 * costPerCharacter)
}

const splitRule: CostRule = {
  estimate: call => {
    const size = call.size(firstOperand(call))
    const count = call.args[1]
    const max =
      count?.kind === 'literal' && typeof count.value === 'bigint' && count.value >= 0n ? Number(count.value) : size.max
    return { cost: scale(size, 2 * costPerCharacter), size: { min: 0, max } }
  },
  actual: scanRule(2).actual
}

/** An IPv4 address has 4 bytes, and an IPv6 address has 16. */
const addressBytes: Range = { min: 4, max: 16 }

const cidrContainsRule = (isNetwork: boolean): CostRule => ({
  estimate: ({ args: [arg], overload, size }) => {
    const compared = scale(add(addressBytes, addressBytes), costPerCharacter)
    const masked = isNetwork ? add(scale(addressBytes, costPerCharacter), exactly(1)) : exactly(0)
    const parsed =
      overload.paramTypes[1]?.kind === 'string' ? scale(size(arg as Expression), costPerCharacter) : exactly(0)
    return { cost: add(compared, masked, parsed) }
  },
  actual: ([network, arg]) => {
    const compared = Math.ceil(2 * sizeOf(network) * costPerCharacter)
    return compared + (isNetwork ? scanCostOf(network) + 1 : 0) + (typeof arg === 'string' ? scanCostOf(arg) : 0)
  }
})

const formatCharactersMax = 64
const opaqueEqualityCost = (name: string, { max }: Range): Range =>
  name === 'kubernetes.URL'
    ? scale({ min: 1, max }, costPerCharacter)
    : name.endsWith('Format')
      ? scale({ min: 1, max: formatCharactersMax }, costPerCharacter)
      : exactly(1)

/** The cost of comparing two strings depends on the shorter one. */
const comparisonRule: CostRule = {
  estimate: ({ args: [a, b], overload, size, typeOf }) => {
    const kind = overload.paramTypes[0]?.kind
    if (kind !== 'string' && kind !== 'bytes' && kind !== 'variable') return { cost: exactly(1) }
    const { kind: actualKind, name } = typeOf(a as Expression)
    if (actualKind === 'special' && name === typeOf(b as Expression).name)
      return { cost: opaqueEqualityCost(name, size(b as Expression)) }
    const sizeMax = Math.min(size(a as Expression).max, size(b as Expression).max)
    return { cost: scale({ min: sizeMax > 0 ? 1 : 0, max: sizeMax }, costPerCharacter) }
  },
  actual: ([a, b]) => (a instanceof OpaqueValue ? 1 : Math.ceil(Math.min(sizeOf(a), sizeOf(b)) * costPerCharacter))
}

const additionRule: CostRule = {
  estimate: ({ args: [a, b], overload, size: sizeOfArg }) => {
    const kind = overload.paramTypes[0]?.kind
    if (kind !== 'string' && kind !== 'bytes' && kind !== 'list') return { cost: exactly(1) }
    const size = add(sizeOfArg(a as Expression), sizeOfArg(b as Expression))
    return { size, cost: kind === 'list' ? exactly(1) : scale(size, costPerCharacter) }
  },
  actual: ([a, b]) =>
    typeof a === 'string' || a instanceof Uint8Array ? Math.ceil((sizeOf(a) + sizeOf(b)) * costPerCharacter) : 1
}

const setOperationRule = (times: number): CostRule => ({
  estimate: ({ args: [a, b], size }) => ({
    cost: add(scale(multiply(size(a as Expression), size(b as Expression)), times), exactly(1))
  }),
  actual: ([a, b]) => sizeOf(a) * sizeOf(b) * times + 1
})

const prefixSuffixRule: CostRule = {
  estimate: ({ args, size }) => ({ cost: scale(size(args[0] as Expression), costPerCharacter) }),
  actual: () => 1
}

/**
 * The rule for conversions between strings and bytes. A character takes up to four bytes, so the size can grow or
 * shrink by a factor of four.
 */
const conversionRule = (from: 'string' | 'bytes', widen: (size: Range) => Range): CostRule => ({
  estimate: call => {
    const size = call.size(firstOperand(call))
    return call.overload.paramTypes[0]?.kind === from
      ? { cost: scale(size, costPerCharacter), size: widen(size) }
      : { cost: exactly(1) }
  },
  actual: ([value], result) => (typeof value !== typeof result && sizeOf(value) > 1 ? scanCostOf(value) : 1)
})

/** The cost of one call plus the base cost of creating a list. */
const newListCost = 11
const listEstimate = (size: Range, factor = 1): CostEstimate => ({
  size,
  cost: add(scale(size, factor), exactly(newListCost))
})
const literalOr = (arg: Expression | undefined, otherwise: number): number =>
  arg?.kind === 'literal' && typeof arg.value === 'bigint' ? Math.max(0, Number(arg.value)) : otherwise

const newListRule = (size: (call: CallToEstimate) => Range): CostRule => ({
  estimate: call => listEstimate(size(call)),
  actual: (_, result) => sizeOf(result) + newListCost
})

/**
 * The rule for a function that compares all pairs of items in its last list argument. Upstream also uses the number of
 * pairs as the size of the result.
 */
const pairwiseRule: CostRule = {
  estimate: call => {
    const size = call.size(call.args[0] ?? firstOperand(call))
    const item = call.overload.paramTypes.at(-1)?.parameters[0]?.kind
    return listEstimate(multiply(size, size), item === 'string' || item === 'bytes' ? 2 + costPerCharacter : 2)
  },
  actual: args => {
    const list = args.at(-1)
    const item = list instanceof List ? list.items[0] : undefined
    return (
      Math.floor(
        sizeOf(list) ** 2 * (typeof item === 'string' || item instanceof Uint8Array ? 2 + costPerCharacter : 2)
      ) + newListCost
    )
  }
}

/** An authorization check is the most expensive call. This cost allows at most two checks per expression. */
const authorizationCheckCost = 350_000

const ruleForAll = (names: string, rule: CostRule): Readonly<Record<string, CostRule>> =>
  Object.fromEntries(names.split(' ').map(name => [name, rule]))

export const costRules: Readonly<Record<string, CostRule>> = {
  ...ruleForAll('isSorted sum max min indexOf lastIndexOf', traversalRule),
  ...ruleForAll('url lowerAscii upperAscii substring trim', scanRule(1, true)),
  ...ruleForAll('cidr isIP isCIDR quantity isQuantity semver isSemver format', scanRule(1)),
  ...ruleForAll('_==_ _!=_ _<_ _<=_ _>_ _>=_', comparisonRule),
  ...ruleForAll('startsWith endsWith', prefixSuffixRule),
  ...ruleForAll('sort distinct @sortByAssociatedKeys', pairwiseRule),
  'lists.range': newListRule(({ args }) => exactly(literalOr(args[0], unbounded))),
  reverse: newListRule(call => call.size(firstOperand(call))),
  slice: newListRule(call => {
    const size = literalOr(call.args[1], call.size(firstOperand(call)).max) - literalOr(call.args[0], 0)
    return exactly(size < 0 ? unbounded : size) // Upstream's unsigned number wraps around.
  }),
  flatten: {
    estimate: call =>
      listEstimate(call.size(firstOperand(call)), call.args.length === 0 ? 1 : literalOr(call.args[0], unbounded)),
    actual: ([list, depth]) =>
      sizeOf(list) * (typeof depth === 'bigint' && depth >= 0 ? Number(depth) : 1) + newListCost
  },
  'ip.isCanonical': scanRule(2),
  ip: {
    estimate: call => (call.target === undefined ? scanRule(1).estimate(call) : { cost: exactly(1) }),
    actual: ([value]) => (typeof value === 'string' ? scanCostOf(value) : 1)
  },
  replace: {
    estimate: ({ target, args: [old, replacement], size: sizeOfArg }) => {
      const text = sizeOfArg(target as Expression)
      const size = replacedSize(text, sizeOfArg(old as Expression), sizeOfArg(replacement as Expression))
      return { cost: scale(text, 2 * costPerCharacter), size }
    },
    actual: scanRule(2).actual
  },
  split: splitRule,
  join: joinRule,
  find: regexRule(true),
  findAll: regexRule(true),
  matches: regexRule(false),
  contains: {
    estimate: call => {
      const [text, arg] = [call.target, call.args[0]] as [Expression, Expression]
      return { cost: multiply(scale(call.size(text), costPerCharacter), scale(call.size(arg), costPerCharacter)) }
    },
    actual: ([text, arg]) => scanCostOf(text) * scanCostOf(arg)
  },
  containsIP: cidrContainsRule(false),
  containsCIDR: cidrContainsRule(true),
  validate: {
    estimate: ({ args, size }) => ({
      cost: scale(scale(size(args[0] as Expression), costPerCharacter), formatPatternSize * costPerPatternCharacter)
    }),
    actual: ([format, text]) =>
      Math.ceil((1 + sizeOf(text)) * costPerCharacter) *
      Math.ceil((format instanceof NamedFormat ? format.patternSize : 1) * costPerPatternCharacter)
  },
  check: { estimate: () => ({ cost: exactly(authorizationCheckCost) }), actual: () => authorizationCheckCost },
  'sets.contains': setOperationRule(1),
  'sets.intersects': setOperationRule(1),
  'sets.equivalent': setOperationRule(2),
  'strings.quote': {
    estimate: call => {
      const size = call.size(firstOperand(call))
      return {
        cost: scale(size, costPerCharacter),
        size: { min: size.min + 2, max: Math.min(size.max * 2 + 2, unbounded) }
      }
    },
    actual: ([text]) => scanCostOf(text)
  },
  bytes: conversionRule('string', ({ min, max }) => ({ min, max: Math.min(max * 4, unbounded) })),
  string: conversionRule('bytes', ({ min, max }) => ({ min: Math.floor(min / 4), max })),
  '@in': {
    estimate: ({ args, overload, size }) => ({
      cost: overload.paramTypes[1]?.kind === 'list' ? size(args[1] as Expression) : exactly(1)
    }),
    actual: ([, container]) => (container instanceof List ? container.size : 1)
  },
  '_+_': additionRule
}

export const costRuleOf = (name: string): CostRule =>
  Object.hasOwn(costRules, name) ? (costRules[name] as CostRule) : unitCostRule
