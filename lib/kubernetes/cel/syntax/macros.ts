// Macros are calls that are expanded before type checking. The expansion determines a macro's cost, so it is the same
// as upstream's (cel-go: parser/macro.go, cel/library.go, ext/comprehensions.go).

import type { Feature } from '../../feature-gates/index.js'
import { accumulatorName, type Binding, type Comprehension, type Expression, type Identifier } from './expression.js'
import { CelSyntaxError } from './source-errors.js'

export interface Macro {
  readonly name: string
  readonly gate?: Feature
  readonly isMember: boolean
  /** The allowed numbers of arguments. */
  readonly arities: readonly number[]
  expand(call: MacroCall): Expression
}

interface MacroCall {
  readonly at: number
  readonly target: Expression
  readonly args: readonly Expression[]
}

export const macros: readonly Macro[] = [
  { name: 'has', isMember: false, arities: [1], expand: expandHas },
  quantifierMacro('all', [2, 3], {
    initial: true,
    condition: accumulator => call('@not_strictly_false', accumulator),
    join: '_&&_'
  }),
  quantifierMacro('exists', [2, 3], {
    initial: false,
    condition: accumulator => call('@not_strictly_false', call('!_', accumulator)),
    join: '_||_'
  }),
  ...['exists_one', 'existsOne'].map(name => ({ name, isMember: true, arities: [2, 3], expand: expandExistsOne })),
  {
    name: 'map',
    isMember: true,
    arities: [2, 3],
    expand: macroCall => expandList(macroCall, 1, macroCall.args.slice(1))
  },
  {
    name: 'filter',
    isMember: true,
    arities: [2],
    expand: macroCall => expandList(macroCall, 1, [macroCall.args[1] as Expression, iterationVariable(macroCall, 0)])
  },
  {
    name: 'transformList',
    isMember: true,
    arities: [3, 4],
    expand: macroCall => expandList(macroCall, 2, macroCall.args.slice(2))
  },
  {
    name: 'transformMap',
    isMember: true,
    arities: [3, 4],
    expand: macroCall =>
      expandMap(macroCall, value =>
        call('cel.@mapInsert', accumulatorAt(value.at), iterationVariable(macroCall, 0), value)
      )
  },
  {
    name: 'transformMapEntry',
    isMember: true,
    arities: [3, 4],
    expand: macroCall => expandMap(macroCall, entry => call('cel.@mapInsert', accumulatorAt(entry.at), entry))
  },
  { name: 'sortBy', gate: 'CELListFunctions', isMember: true, arities: [2], expand: expandSortBy },
  {
    name: 'optMap',
    isMember: true,
    arities: [2],
    expand: macroCall => expandOptional(macroCall, value => call('optional.of', value))
  },
  { name: 'optFlatMap', isMember: true, arities: [2], expand: macroCall => expandOptional(macroCall, value => value) }
]

function expandHas({ args: [arg], at }: MacroCall): Expression {
  if (arg?.kind !== 'select') throw new CelSyntaxError(arg?.at ?? at, 'invalid argument to has() macro')
  return { ...arg, isPresenceTest: true }
}

interface Quantifier {
  readonly initial: boolean
  readonly condition: (accumulator: Expression) => Expression
  readonly join: string
}

function quantifierMacro(name: string, arities: readonly number[], { initial, condition, join }: Quantifier): Macro {
  return {
    name,
    isMember: true,
    arities,
    expand: macroCall => {
      const predicate = macroCall.args.at(-1) as Expression
      const accumulator = accumulatorAt(macroCall.at)
      return comprehension(macroCall, macroCall.args.length - 1, {
        initial: literal(macroCall.at, initial),
        condition: condition(accumulator),
        step: call(join, accumulator, predicate),
        result: accumulator
      })
    }
  }
}

function expandExistsOne(macroCall: MacroCall): Expression {
  const { at, args } = macroCall
  const accumulator = accumulatorAt(at)
  return comprehension(macroCall, args.length - 1, {
    initial: literal(at, 0n),
    condition: literal(at, true),
    step: call('_?_:_', args.at(-1) as Expression, call('_+_', accumulator, literal(at, 1n)), accumulator),
    result: call('_==_', accumulator, literal(at, 1n))
  })
}

/** `rest` holds an optional filter condition, followed by the expression that transforms each item. */
function expandList(macroCall: MacroCall, variableCount: number, rest: readonly Expression[]): Expression {
  const { at } = macroCall
  const item = rest.at(-1) as Expression
  const items = [{ value: item, isOptional: false }]
  const accumulator = accumulatorAt(at)
  const appended = call('_+_', accumulator, { kind: 'list', items, at: item.at, depth: item.depth + 1 })
  return comprehension(macroCall, variableCount, {
    initial: { kind: 'list', items: [], at, depth: 1 },
    condition: literal(at, true),
    step: rest.length === 1 ? appended : call('_?_:_', rest[0] as Expression, appended, accumulator),
    result: accumulator
  })
}

function expandMap(macroCall: MacroCall, insert: (arg: Expression) => Expression): Expression {
  const { at, args } = macroCall
  const inserted = insert(args.at(-1) as Expression)
  const accumulator = accumulatorAt(at)
  return comprehension(macroCall, 2, {
    initial: { kind: 'map', entries: [], at, depth: 1 },
    condition: literal(at, true),
    step: args.length === 3 ? inserted : call('_?_:_', args[2] as Expression, inserted, accumulator),
    result: accumulator
  })
}

function expandSortBy({ target, args, at }: MacroCall): Expression {
  if (['literal', 'map', 'message'].includes(target.kind))
    throw new CelSyntaxError(
      target.at,
      'sortBy can only be applied to a list, identifier, comprehension, call or select expression'
    )
  const input: Identifier = { kind: 'name', name: '@sorted', at, depth: 1 }
  const keys = expandList({ at, args, target: input }, 1, args.slice(1))
  return bind(at, [
    input,
    target,
    { kind: 'call', name: '@sortByAssociatedKeys', target: input, args: [keys], at, depth: keys.depth + 1 }
  ])
}

function expandOptional(macroCall: MacroCall, wrap: (value: Expression) => Expression): Expression {
  const { target, args, at } = macroCall
  const [name, result] = args as [Expression, Expression]
  if (name.kind !== 'name') throw new CelSyntaxError(name.at, 'optMap() variable name must be a simple identifier')
  const value: Expression = { kind: 'call', name: 'value', target, args: [], at, depth: target.depth + 1 }
  const binding: Binding = {
    kind: 'binding',
    name: name.name,
    value,
    result,
    at,
    depth: 1 + Math.max(value.depth, result.depth)
  }
  const has: Expression = { kind: 'call', name: 'hasValue', target, args: [], at, depth: target.depth + 1 }
  return call('_?_:_', has, wrap(binding), { kind: 'call', name: 'optional.none', args: [], at, depth: 1 })
}

/** Expands `cel.bind(name, value, result)` (cel-go, ext/bindings.go). */
export function bind(at: number, args: readonly Expression[]): Binding {
  const [name, value, result] = args as [Expression, Expression, Expression]
  if (name.kind !== 'name') throw new CelSyntaxError(name.at, 'cel.bind() variable names must be simple identifiers')
  return { kind: 'binding', name: name.name, value, result, at, depth: 1 + Math.max(value.depth, result.depth) }
}

function comprehension(
  macroCall: MacroCall,
  count: number,
  rest: Pick<Comprehension, 'initial' | 'condition' | 'step' | 'result'>
): Comprehension {
  const first = iterationVariable(macroCall, 0).name
  const names = count === 1 ? ([first] as const) : ([first, iterationVariable(macroCall, 1).name] as const)
  if (names[0] === names[1])
    throw new CelSyntaxError((macroCall.args[1] as Expression).at, `duplicate variable name: ${names[0]}`)
  return {
    kind: 'fold',
    range: macroCall.target,
    names,
    ...rest,
    at: macroCall.at,
    depth: 1 + Math.max(macroCall.target.depth, rest.step.depth)
  }
}

function iterationVariable({ args }: MacroCall, index: number): Identifier {
  const arg = args[index] as Expression
  if (arg.kind !== 'name') throw new CelSyntaxError(arg.at, 'argument is not an identifier')
  if (arg.name === '__result__') throw new CelSyntaxError(arg.at, 'iteration variable overwrites accumulator variable')
  return arg
}

const accumulatorAt = (at: number): Identifier => ({ kind: 'name', name: accumulatorName, at, depth: 1 })
const literal = (at: number, value: boolean | bigint): Expression => ({ kind: 'literal', value, at, depth: 1 })

function call(name: string, ...args: readonly Expression[]): Expression {
  return {
    kind: 'call',
    name,
    args,
    at: (args[0] as Expression).at,
    depth: 1 + Math.max(...args.map(({ depth }) => depth))
  }
}
