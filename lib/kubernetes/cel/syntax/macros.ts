// Macros are calls that are expanded before type checking. The expansion determines a macro's cost, so it is the same
// as upstream's (cel-go: parser/macro.go, cel/library.go, ext/comprehensions.go).

import type { Feature } from '../../gates/index.js'
import { type Binding, type Expression, type Fold, gathered, type Name } from './expression.js'
import { SyntaxFault } from './source.js'

export interface Macro {
  readonly name: string
  readonly gate?: Feature
  readonly isMember: boolean
  /** The allowed numbers of arguments. */
  readonly counts: readonly number[]
  expand(call: MacroCall): Expression
}

interface MacroCall {
  readonly at: number
  readonly target: Expression
  readonly parts: readonly Expression[]
}

export const macros: readonly Macro[] = [
  { name: 'has', isMember: false, counts: [1], expand: expandHas },
  folding('all', [2, 3], { initial: true, condition: sofar => call('@not_strictly_false', sofar), join: '_&&_' }),
  folding('exists', [2, 3], { initial: false, condition: sofar => call('@not_strictly_false', call('!_', sofar)), join: '_||_' }),
  ...['exists_one', 'existsOne'].map(name => ({ name, isMember: true, counts: [2, 3], expand: expandExistsOne })),
  { name: 'map', isMember: true, counts: [2, 3], expand: given => expandList(given, 1, given.parts.slice(1)) },
  { name: 'filter', isMember: true, counts: [2], expand: given => expandList(given, 1, [given.parts[1] as Expression, nameOf(given, 0)]) },
  { name: 'transformList', isMember: true, counts: [3, 4], expand: given => expandList(given, 2, given.parts.slice(2)) },
  {
    name: 'transformMap',
    isMember: true,
    counts: [3, 4],
    expand: given => expandMap(given, value => call('cel.@mapInsert', sofarAt(value.at), nameOf(given, 0), value))
  },
  {
    name: 'transformMapEntry',
    isMember: true,
    counts: [3, 4],
    expand: given => expandMap(given, entry => call('cel.@mapInsert', sofarAt(entry.at), entry))
  },
  { name: 'sortBy', gate: 'CELListFunctions', isMember: true, counts: [2], expand: expandSortBy },
  { name: 'optMap', isMember: true, counts: [2], expand: given => expandOptional(given, value => call('optional.of', value)) },
  { name: 'optFlatMap', isMember: true, counts: [2], expand: given => expandOptional(given, value => value) }
]

function expandHas({ parts: [part], at }: MacroCall): Expression {
  if (part?.kind !== 'select') throw new SyntaxFault(part?.at ?? at, 'invalid argument to has() macro')
  return { ...part, isTest: true }
}

interface Quantifier {
  readonly initial: boolean
  readonly condition: (sofar: Expression) => Expression
  readonly join: string
}

function folding(name: string, counts: readonly number[], { initial, condition, join }: Quantifier): Macro {
  return {
    name,
    isMember: true,
    counts,
    expand: given => {
      const predicate = given.parts.at(-1) as Expression
      const sofar = sofarAt(given.at)
      return fold(given, given.parts.length - 1, {
        initial: literal(given.at, initial),
        condition: condition(sofar),
        step: call(join, sofar, predicate),
        result: sofar
      })
    }
  }
}

function expandExistsOne(given: MacroCall): Expression {
  const { at, parts } = given
  const sofar = sofarAt(at)
  return fold(given, parts.length - 1, {
    initial: literal(at, 0n),
    condition: literal(at, true),
    step: call('_?_:_', parts.at(-1) as Expression, call('_+_', sofar, literal(at, 1n)), sofar),
    result: call('_==_', sofar, literal(at, 1n))
  })
}

/** `rest` holds an optional filter condition, followed by the expression that transforms each item. */
function expandList(given: MacroCall, names: number, rest: readonly Expression[]): Expression {
  const { at } = given
  const item = rest.at(-1) as Expression
  const items = [{ value: item, isOptional: false }]
  const sofar = sofarAt(at)
  const longer = call('_+_', sofar, { kind: 'list', items, at: item.at, depth: item.depth + 1 })
  return fold(given, names, {
    initial: { kind: 'list', items: [], at, depth: 1 },
    condition: literal(at, true),
    step: rest.length === 1 ? longer : call('_?_:_', rest[0] as Expression, longer, sofar),
    result: sofar
  })
}

function expandMap(given: MacroCall, insert: (part: Expression) => Expression): Expression {
  const { at, parts } = given
  const larger = insert(parts.at(-1) as Expression)
  const sofar = sofarAt(at)
  return fold(given, 2, {
    initial: { kind: 'map', entries: [], at, depth: 1 },
    condition: literal(at, true),
    step: parts.length === 3 ? larger : call('_?_:_', parts[2] as Expression, larger, sofar),
    result: sofar
  })
}

function expandSortBy({ target, parts, at }: MacroCall): Expression {
  if (['literal', 'map', 'message'].includes(target.kind))
    throw new SyntaxFault(target.at, 'sortBy can only be applied to a list, identifier, comprehension, call or select expression')
  const input: Name = { kind: 'name', name: '@sorted', at, depth: 1 }
  const keys = expandList({ at, parts, target: input }, 1, parts.slice(1))
  return bind(at, [input, target, { kind: 'call', name: '@sortByAssociatedKeys', target: input, parts: [keys], at, depth: keys.depth + 1 }])
}

function expandOptional(given: MacroCall, wrap: (value: Expression) => Expression): Expression {
  const { target, parts, at } = given
  const [name, result] = parts as [Expression, Expression]
  if (name.kind !== 'name') throw new SyntaxFault(name.at, 'optMap() variable name must be a simple identifier')
  const value: Expression = { kind: 'call', name: 'value', target, parts: [], at, depth: target.depth + 1 }
  const binding: Binding = { kind: 'binding', name: name.name, value, result, at, depth: 1 + Math.max(value.depth, result.depth) }
  const has: Expression = { kind: 'call', name: 'hasValue', target, parts: [], at, depth: target.depth + 1 }
  return call('_?_:_', has, wrap(binding), { kind: 'call', name: 'optional.none', parts: [], at, depth: 1 })
}

/** Expands `cel.bind(name, value, result)` (cel-go, ext/bindings.go). */
export function bind(at: number, parts: readonly Expression[]): Binding {
  const [name, value, result] = parts as [Expression, Expression, Expression]
  if (name.kind !== 'name') throw new SyntaxFault(name.at, 'cel.bind() variable names must be simple identifiers')
  return { kind: 'binding', name: name.name, value, result, at, depth: 1 + Math.max(value.depth, result.depth) }
}

function fold(given: MacroCall, count: number, rest: Pick<Fold, 'initial' | 'condition' | 'step' | 'result'>): Fold {
  const first = nameOf(given, 0).name
  const names = count === 1 ? ([first] as const) : ([first, nameOf(given, 1).name] as const)
  if (names[0] === names[1]) throw new SyntaxFault((given.parts[1] as Expression).at, `duplicate variable name: ${names[0]}`)
  return { kind: 'fold', range: given.target, names, ...rest, at: given.at, depth: 1 + Math.max(given.target.depth, rest.step.depth) }
}

function nameOf({ parts }: MacroCall, index: number): Name {
  const part = parts[index] as Expression
  if (part.kind !== 'name') throw new SyntaxFault(part.at, 'argument is not an identifier')
  if (part.name === '__result__') throw new SyntaxFault(part.at, 'iteration variable overwrites accumulator variable')
  return part
}

const sofarAt = (at: number): Name => ({ kind: 'name', name: gathered, at, depth: 1 })
const literal = (at: number, value: boolean | bigint): Expression => ({ kind: 'literal', value, at, depth: 1 })

function call(name: string, ...parts: readonly Expression[]): Expression {
  return { kind: 'call', name, parts, at: (parts[0] as Expression).at, depth: 1 + Math.max(...parts.map(({ depth }) => depth)) }
}
