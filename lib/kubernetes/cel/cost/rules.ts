// Defines the cost of each CEL function in terms of the size of its arguments. A rule computes both an estimate from
// the schema's limits and the actual cost at run time. A function without a rule costs 1.
//
// The numbers come from upstream, because they decide which validation rules a CRD may have (apiserver,
// pkg/cel/library/cost.go; cel-go, checker/cost.go and interpreter/runtimecost.go).

import type { Type } from '../checking/typing.js'
import { Format } from '../library/formats.js'
import type { Overload } from '../library/index.js'
import type { Expression } from '../syntax/expression.js'
import { Dictionary, List, Optional, Special, Structure, type Value } from '../values/value.js'
import { add, anything, exactly, multiply, type Range, scale, unbounded } from './range.js'

/** Cost per scanned character, and per character of a regular expression. */
export const perCharacter = 0.1
const perPatternCharacter = 0.25
/** Upstream's estimate of the length of the longest regular expression among the named formats. */
const formatPatternSize = 128

export interface PlannedCall {
  readonly target: Expression | undefined
  readonly parts: readonly Expression[]
  readonly overload: Overload
  size(part: Expression): Range
  typeOf(part: Expression): Type
  /** The size range of the strings in a list, or undefined if the items are not strings. */
  itemSize(list: Expression): Range | undefined
}

/** The estimated cost of a call, and the size of its result if that is known. */
export interface Estimate {
  readonly cost: Range
  readonly size?: Range
}

export interface CostRule {
  estimate(call: PlannedCall): Estimate
  /** Returns the run-time cost of a call. For a member function, the first argument is the receiver. */
  actual(parts: readonly Value[], result: Value): number
}

export function sizeOf(value: Value | undefined): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length
  if (value instanceof List || value instanceof Dictionary || value instanceof Structure || value instanceof Special) return value.size
  return value instanceof Optional && value.value !== undefined ? sizeOf(value.value) : 1
}

const one: CostRule = { estimate: () => ({ cost: exactly(1) }), actual: () => 1 }
const charactersOf = (value: Value | undefined): number => Math.ceil(sizeOf(value) * perCharacter)
const first = ({ target, parts }: PlannedCall): Expression => target ?? (parts[0] as Expression)

/** The rule for a function that scans its string `times` times. */
const scanning = (times: number, keepsSize = false): CostRule => ({
  estimate: call => {
    const size = call.size(first(call))
    return { cost: scale(size, times * perCharacter), ...(keepsSize ? { size } : {}) }
  },
  actual: ([text]) => Math.ceil(sizeOf(text) * times * perCharacter)
})

const traversing: CostRule = {
  estimate: call => {
    const list = first(call)
    const size = call.size(list)
    if (call.overload.takes[0]?.kind !== 'list') return { cost: scale(size, perCharacter) }
    const texts = call.itemSize(list)
    return { cost: multiply(size, texts === undefined ? exactly(1) : add(exactly(1), scale(texts, perCharacter))) }
  },
  actual: ([value]) => traversal(value as Value)
}

function traversal(value: Value): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return Math.floor(value.length * perCharacter)
  if (value instanceof List) return value.items.reduce<number>((sum, item) => sum + traversal(item), 0)
  if (!(value instanceof Dictionary)) return 1
  let sum = 0
  for (const entry of value.entries.values()) sum += traversal(entry.key) + traversal(entry.value)
  return sum
}

/** One is added to the length of the string, so that matching an empty string is not free. */
const matching = (givesSize: boolean): CostRule => ({
  estimate: call => {
    const [text, pattern] = (call.target === undefined ? call.parts : [call.target, ...call.parts]) as [Expression, Expression]
    const size = call.size(text)
    const cost = multiply(scale(add(size, exactly(1)), perCharacter), scale(call.size(pattern), perPatternCharacter))
    return { cost, ...(givesSize ? { size: { min: 0, max: size.max } } : {}) }
  },
  actual: ([text, pattern]) => Math.ceil((1 + sizeOf(text)) * perCharacter) * Math.ceil(sizeOf(pattern) * perPatternCharacter)
})

function replacedSize(text: Range, old: Range, by: Range): Range {
  const longest = old.min === 0 ? text.max + (text.max + 1) * by.max : by.max <= old.min ? text.max : Math.ceil(text.max / old.min) * by.max
  const shortest =
    old.max === 0 ? text.min + (text.min + 1) * by.min : old.max <= by.min ? text.min : Math.ceil(text.min / old.max) * by.min
  return { min: Math.min(shortest, unbounded), max: Math.min(longest, unbounded) }
}

const joining: CostRule = {
  estimate: call => {
    const list = first(call)
    const count = call.size(list)
    const texts = multiply(count, call.itemSize(list) ?? anything)
    const [separator] = call.parts
    const gaps = { min: Math.max(0, count.min - 1), max: Math.max(0, count.max - 1) }
    const size = separator === undefined ? texts : add(texts, multiply(call.size(separator), gaps))
    return { cost: scale(size, perCharacter), size }
  },
  actual: (_, result) => Math.ceil(sizeOf(result) * 2 * perCharacter)
}

const splitting: CostRule = {
  estimate: call => {
    const size = call.size(first(call))
    const count = call.parts[1]
    const max = count?.kind === 'literal' && typeof count.value === 'bigint' && count.value >= 0n ? Number(count.value) : size.max
    return { cost: scale(size, 2 * perCharacter), size: { min: 0, max } }
  },
  actual: scanning(2).actual
}

/** An IPv4 address has 4 bytes, and an IPv6 address has 16. */
const addressBytes: Range = { min: 4, max: 16 }

const containing = (isNetwork: boolean): CostRule => ({
  estimate: ({ parts: [part], overload, size }) => {
    const compared = scale(add(addressBytes, addressBytes), perCharacter)
    const masked = isNetwork ? add(scale(addressBytes, perCharacter), exactly(1)) : exactly(0)
    const parsed = overload.takes[1]?.kind === 'string' ? scale(size(part as Expression), perCharacter) : exactly(0)
    return { cost: add(compared, masked, parsed) }
  },
  actual: ([network, part]) => {
    const compared = Math.ceil(2 * sizeOf(network) * perCharacter)
    return compared + (isNetwork ? charactersOf(network) + 1 : 0) + (typeof part === 'string' ? charactersOf(part) : 0)
  }
})

const formatCharactersMax = 64
const specials = (name: string, { max }: Range): Range =>
  name === 'kubernetes.URL'
    ? scale({ min: 1, max }, perCharacter)
    : name.endsWith('Format')
      ? scale({ min: 1, max: formatCharactersMax }, perCharacter)
      : exactly(1)

/** The cost of comparing two strings depends on the shorter one. */
const comparing: CostRule = {
  estimate: ({ parts: [a, b], overload, size, typeOf }) => {
    const kind = overload.takes[0]?.kind
    if (kind !== 'string' && kind !== 'bytes' && kind !== 'variable') return { cost: exactly(1) }
    const { kind: given, name } = typeOf(a as Expression)
    if (given === 'special' && name === typeOf(b as Expression).name) return { cost: specials(name, size(b as Expression)) }
    const most = Math.min(size(a as Expression).max, size(b as Expression).max)
    return { cost: scale({ min: most > 0 ? 1 : 0, max: most }, perCharacter) }
  },
  actual: ([a, b]) => (a instanceof Special ? 1 : Math.ceil(Math.min(sizeOf(a), sizeOf(b)) * perCharacter))
}

const adding: CostRule = {
  estimate: ({ parts: [a, b], overload, size: sizeOfPart }) => {
    const kind = overload.takes[0]?.kind
    if (kind !== 'string' && kind !== 'bytes' && kind !== 'list') return { cost: exactly(1) }
    const size = add(sizeOfPart(a as Expression), sizeOfPart(b as Expression))
    return { size, cost: kind === 'list' ? exactly(1) : scale(size, perCharacter) }
  },
  actual: ([a, b]) => (typeof a === 'string' || a instanceof Uint8Array ? Math.ceil((sizeOf(a) + sizeOf(b)) * perCharacter) : 1)
}

const crossing = (times: number): CostRule => ({
  estimate: ({ parts: [a, b], size }) => ({
    cost: add(scale(multiply(size(a as Expression), size(b as Expression)), times), exactly(1))
  }),
  actual: ([a, b]) => sizeOf(a) * sizeOf(b) * times + 1
})

const startsOrEnds: CostRule = {
  estimate: ({ parts, size }) => ({ cost: scale(size(parts[0] as Expression), perCharacter) }),
  actual: () => 1
}

/**
 * The rule for conversions between strings and bytes. A character takes up to four bytes, so the size can grow or
 * shrink by a factor of four.
 */
const recoding = (from: 'string' | 'bytes', widen: (size: Range) => Range): CostRule => ({
  estimate: call => {
    const size = call.size(first(call))
    return call.overload.takes[0]?.kind === from ? { cost: scale(size, perCharacter), size: widen(size) } : { cost: exactly(1) }
  },
  actual: ([value], result) => (typeof value !== typeof result && sizeOf(value) > 1 ? charactersOf(value) : 1)
})

/** The cost of one call plus the base cost of creating a list. */
const newListCost = 11
const listEstimate = (size: Range, factor = 1): Estimate => ({ size, cost: add(scale(size, factor), exactly(newListCost)) })
const literalOr = (part: Expression | undefined, otherwise: number): number =>
  part?.kind === 'literal' && typeof part.value === 'bigint' ? Math.max(0, Number(part.value)) : otherwise

const listing = (size: (call: PlannedCall) => Range): CostRule => ({
  estimate: call => listEstimate(size(call)),
  actual: (_, result) => sizeOf(result) + newListCost
})

/**
 * The rule for a function that compares all pairs of items in its last list argument. Upstream also uses the number of
 * pairs as the size of the result.
 */
const pairing: CostRule = {
  estimate: call => {
    const size = call.size(call.parts[0] ?? first(call))
    const item = call.overload.takes.at(-1)?.parts[0]?.kind
    return listEstimate(multiply(size, size), item === 'string' || item === 'bytes' ? 2 + perCharacter : 2)
  },
  actual: parts => {
    const list = parts.at(-1)
    const item = list instanceof List ? list.items[0] : undefined
    return Math.floor(sizeOf(list) ** 2 * (typeof item === 'string' || item instanceof Uint8Array ? 2 + perCharacter : 2)) + newListCost
  }
}

/** An authorization check is the most expensive call. This cost allows at most two checks per expression. */
const checkCost = 350_000

const many = (names: string, rule: CostRule): Readonly<Record<string, CostRule>> =>
  Object.fromEntries(names.split(' ').map(name => [name, rule]))

export const costRules: Readonly<Record<string, CostRule>> = {
  ...many('isSorted sum max min indexOf lastIndexOf', traversing),
  ...many('url lowerAscii upperAscii substring trim', scanning(1, true)),
  ...many('cidr isIP isCIDR quantity isQuantity semver isSemver format', scanning(1)),
  ...many('_==_ _!=_ _<_ _<=_ _>_ _>=_', comparing),
  ...many('startsWith endsWith', startsOrEnds),
  ...many('sort distinct @sortByAssociatedKeys', pairing),
  'lists.range': listing(({ parts }) => exactly(literalOr(parts[0], unbounded))),
  reverse: listing(call => call.size(first(call))),
  slice: listing(call => {
    const size = literalOr(call.parts[1], call.size(first(call)).max) - literalOr(call.parts[0], 0)
    return exactly(size < 0 ? unbounded : size) // Upstream's unsigned number wraps around.
  }),
  flatten: {
    estimate: call => listEstimate(call.size(first(call)), call.parts.length === 0 ? 1 : literalOr(call.parts[0], unbounded)),
    actual: ([list, depth]) => sizeOf(list) * (typeof depth === 'bigint' && depth >= 0 ? Number(depth) : 1) + newListCost
  },
  'ip.isCanonical': scanning(2),
  ip: {
    estimate: call => (call.target === undefined ? scanning(1).estimate(call) : { cost: exactly(1) }),
    actual: ([value]) => (typeof value === 'string' ? charactersOf(value) : 1)
  },
  replace: {
    estimate: ({ target, parts: [old, by], size: sizeOfPart }) => {
      const text = sizeOfPart(target as Expression)
      const size = replacedSize(text, sizeOfPart(old as Expression), sizeOfPart(by as Expression))
      return { cost: scale(text, 2 * perCharacter), size }
    },
    actual: scanning(2).actual
  },
  split: splitting,
  join: joining,
  find: matching(true),
  findAll: matching(true),
  matches: matching(false),
  contains: {
    estimate: call => {
      const [text, part] = [call.target, call.parts[0]] as [Expression, Expression]
      return { cost: multiply(scale(call.size(text), perCharacter), scale(call.size(part), perCharacter)) }
    },
    actual: ([text, part]) => charactersOf(text) * charactersOf(part)
  },
  containsIP: containing(false),
  containsCIDR: containing(true),
  validate: {
    estimate: ({ parts, size }) => ({
      cost: scale(scale(size(parts[0] as Expression), perCharacter), formatPatternSize * perPatternCharacter)
    }),
    actual: ([format, text]) =>
      Math.ceil((1 + sizeOf(text)) * perCharacter) * Math.ceil((format instanceof Format ? format.patternSize : 1) * perPatternCharacter)
  },
  check: { estimate: () => ({ cost: exactly(checkCost) }), actual: () => checkCost },
  'sets.contains': crossing(1),
  'sets.intersects': crossing(1),
  'sets.equivalent': crossing(2),
  'strings.quote': {
    estimate: call => {
      const size = call.size(first(call))
      return { cost: scale(size, perCharacter), size: { min: size.min + 2, max: Math.min(size.max * 2 + 2, unbounded) } }
    },
    actual: ([text]) => charactersOf(text)
  },
  bytes: recoding('string', ({ min, max }) => ({ min, max: Math.min(max * 4, unbounded) })),
  string: recoding('bytes', ({ min, max }) => ({ min: Math.floor(min / 4), max })),
  '@in': {
    estimate: ({ parts, overload, size }) => ({
      cost: overload.takes[1]?.kind === 'list' ? size(parts[1] as Expression) : exactly(1)
    }),
    actual: ([, container]) => (container instanceof List ? container.size : 1)
  },
  '_+_': adding
}

export const ruleOf = (name: string): CostRule => (Object.hasOwn(costRules, name) ? (costRules[name] as CostRule) : one)
