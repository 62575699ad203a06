// The syntax tree of a parsed CEL expression. Macros are already expanded, so `all`, `map` and similar calls appear as comprehensions.

import type { Value } from '../values/value.js'

interface Place {
  /** The node's offset in the source. For an operator or a call, it is the offset of the operator or the opening parenthesis. */
  readonly at: number
  /** The height of the subtree rooted at this node. */
  readonly depth: number
}

export interface Literal extends Place {
  readonly kind: 'literal'
  readonly value: Value
}

export interface Name extends Place {
  readonly kind: 'name'
  readonly name: string
}

export interface Select extends Place {
  readonly kind: 'select'
  readonly operand: Expression
  readonly field: string
  /** True for `has(operand.field)`. */
  readonly isTest: boolean
}

/** A function call. Operators are also calls, with names such as `_+_`. */
export interface Call extends Place {
  readonly kind: 'call'
  readonly name: string
  readonly target?: Expression
  readonly parts: readonly Expression[]
}

export interface ListLiteral extends Place {
  readonly kind: 'list'
  readonly items: readonly { readonly value: Expression; readonly isOptional: boolean }[]
}

export interface MapLiteral extends Place {
  readonly kind: 'map'
  readonly entries: readonly { readonly key: Expression; readonly value: Expression; readonly isOptional: boolean }[]
}

/** An object literal, such as `Object.spec{replicas: 3}`. */
export interface MessageLiteral extends Place {
  readonly kind: 'message'
  readonly name: string
  /** The offset of a field is the offset of its colon. */
  readonly fields: readonly { readonly name: string; readonly value: Expression; readonly isOptional: boolean; readonly at: number }[]
}

/** Iterates over a list or map and accumulates one value. */
export interface Fold extends Place {
  readonly kind: 'fold'
  readonly range: Expression
  /** The iteration variables. A single variable holds the list item or map key. Two variables hold the index or key, and the value. */
  readonly names: readonly [string] | readonly [string, string]
  readonly initial: Expression
  /** The loop continues while this condition holds. An error does not stop it. */
  readonly condition: Expression
  readonly step: Expression
  readonly result: Expression
}

/** Binds a value to a local variable. Macros such as `optMap` expand to this node. */
export interface Binding extends Place {
  readonly kind: 'binding'
  readonly name: string
  readonly value: Expression
  readonly result: Expression
}

export type Expression = Literal | Name | Select | Call | ListLiteral | MapLiteral | MessageLiteral | Fold | Binding

/** The name of a comprehension's accumulator variable. It is not a valid identifier, so user code cannot refer to it. */
export const gathered = '@result'
