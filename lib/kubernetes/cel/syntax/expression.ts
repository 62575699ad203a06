// The syntax tree of a parsed CEL expression. Macros are already expanded, so `all`, `map` and similar calls appear as
// comprehensions.

import type { Value } from '../values/value.js'

interface SyntaxNode {
  /**
   * The node's offset in the source. For an operator or a call, it is the offset of the operator or the opening
   * parenthesis.
   */
  readonly at: number
  /** The height of the subtree rooted at this node. */
  readonly depth: number
}

export interface Literal extends SyntaxNode {
  readonly kind: 'literal'
  readonly value: Value
}

export interface Identifier extends SyntaxNode {
  readonly kind: 'name'
  readonly name: string
}

export interface Select extends SyntaxNode {
  readonly kind: 'select'
  readonly operand: Expression
  readonly field: string
  /** True for `has(operand.field)`. */
  readonly isPresenceTest: boolean
}

/** A function call. Operators are also calls, with names such as `_+_`. */
export interface Call extends SyntaxNode {
  readonly kind: 'call'
  readonly name: string
  readonly target?: Expression
  readonly args: readonly Expression[]
}

export interface ListLiteral extends SyntaxNode {
  readonly kind: 'list'
  readonly items: readonly { readonly value: Expression; readonly isOptional: boolean }[]
}

export interface MapLiteral extends SyntaxNode {
  readonly kind: 'map'
  readonly entries: readonly { readonly key: Expression; readonly value: Expression; readonly isOptional: boolean }[]
}

/** An object literal, such as `Object.spec{replicas: 3}`. */
export interface MessageLiteral extends SyntaxNode {
  readonly kind: 'message'
  readonly name: string
  /** The offset of a field is the offset of its colon. */
  readonly fields: readonly {
    readonly name: string
    readonly value: Expression
    readonly isOptional: boolean
    readonly at: number
  }[]
}

/** Iterates over a list or map and accumulates one value. */
export interface Comprehension extends SyntaxNode {
  readonly kind: 'fold'
  readonly range: Expression
  /**
   * The iteration variables. A single variable holds the list item or map key. Two variables hold the index or key, and
   * the value.
   */
  readonly names: readonly [string] | readonly [string, string]
  readonly initial: Expression
  /** The loop continues while this condition holds. An error does not stop it. */
  readonly condition: Expression
  readonly step: Expression
  readonly result: Expression
}

/** Binds a value to a local variable. Macros such as `optMap` expand to this node. */
export interface Binding extends SyntaxNode {
  readonly kind: 'binding'
  readonly name: string
  readonly value: Expression
  readonly result: Expression
}

export type Expression =
  Literal | Identifier | Select | Call | ListLiteral | MapLiteral | MessageLiteral | Comprehension | Binding

/**
 * The name of a comprehension's accumulator variable. It is not a valid identifier, so user code cannot refer to it.
 */
export const accumulatorName = '@result'
