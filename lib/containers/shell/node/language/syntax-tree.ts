// The syntax tree of a script. The interpreter runs the tree directly, and it is never converted back to text.

/** `ash` is BusyBox's shell, which has no arrays, brace expansion or `<<<`. */
export type Dialect = 'bash' | 'ash'

export type Word = readonly WordPart[]

export type WordPart =
  | { readonly kind: 'text'; readonly text: string; readonly isQuoted: boolean }
  | { readonly kind: 'command'; readonly body: StatementList; readonly isQuoted: boolean }
  | { readonly kind: 'arithmetic'; readonly expression: Word; readonly isQuoted: boolean }
  | { readonly kind: 'process'; readonly body: StatementList; readonly isInput: boolean }
  /** A `${...}` that the shell does not know. It is an error only when it is expanded. */
  | { readonly kind: 'bad'; readonly source: string }
  /** The `(a b)` of `name=(a b)`. */
  | { readonly kind: 'array'; readonly words: readonly Word[] }
  | Parameter

export interface Parameter {
  readonly kind: 'parameter'
  readonly name: string
  readonly isQuoted: boolean
  readonly prefix?: '#' | '!'
  readonly index?: Word
  readonly operator?: string
  readonly operand?: Word
  /** The replacement after `/`, or the length after `:`. */
  readonly secondOperand?: Word
}

export interface Assignment {
  readonly name: string
  readonly index: Word | undefined
  readonly appends: boolean
  readonly value: Word
}

export interface Redirection {
  readonly fd: number | undefined
  /** The variable in `{name}>file`, which is assigned an unused descriptor. */
  readonly variable: string | undefined
  readonly operator: string
  /** For a here-document, this is the body, which is read after the end of the line. */
  target: Word
}

export interface SimpleCommand {
  readonly kind: 'simple'
  readonly assignments: readonly Assignment[]
  readonly words: readonly Word[]
  readonly source: string
}

export interface CaseItem {
  readonly patterns: readonly Word[]
  readonly body: StatementList
  readonly end: string
}

export type CompoundCommand =
  | { readonly kind: 'group' | 'subshell'; readonly body: StatementList }
  | {
      readonly kind: 'if'
      readonly branches: readonly { readonly condition: StatementList; readonly body: StatementList }[]
      readonly otherwise: StatementList
    }
  | { readonly kind: 'while' | 'until'; readonly condition: StatementList; readonly body: StatementList }
  | {
      readonly kind: 'for'
      readonly name: string
      readonly words: readonly Word[] | undefined
      readonly body: StatementList
    }
  | {
      readonly kind: 'count'
      readonly first: Word
      readonly condition: Word
      readonly step: Word
      readonly body: StatementList
    }
  | { readonly kind: 'case'; readonly word: Word; readonly items: readonly CaseItem[] }
  | { readonly kind: 'arithmetic'; readonly expression: Word }
  | { readonly kind: 'test'; readonly condition: TestExpression }
  | FunctionDefinition

export interface FunctionDefinition {
  readonly kind: 'function'
  readonly name: string
  readonly body: Command
  /** The body as it was written, for `export -f` and `declare -f`. */
  readonly source: string
}

export type Command = (SimpleCommand | CompoundCommand) & {
  readonly redirections: readonly Redirection[]
  readonly line: number
}

/** An expression inside `[[ ]]`. */
export type TestExpression =
  | { readonly kind: '&&' | '||'; readonly left: TestExpression; readonly right: TestExpression }
  | { readonly kind: '!'; readonly inner: TestExpression }
  | { readonly kind: 'unary'; readonly operator: string; readonly word: Word }
  | { readonly kind: 'binary'; readonly operator: string; readonly left: Word; readonly right: Word }

export interface Pipeline {
  /** The operator that joins this pipeline to the previous one. */
  readonly precedingOperator: '&&' | '||' | undefined
  readonly commands: readonly Command[]
  readonly isNegated: boolean
  readonly isTimed: boolean
}

export interface Statement {
  readonly pipelines: readonly Pipeline[]
  readonly isBackground: boolean
  readonly source: string
}

export type StatementList = readonly Statement[]

export class ScriptSyntaxError extends Error {
  readonly line: number
  /** True if further input could complete the command. */
  readonly isIncomplete: boolean

  constructor(message: string, line: number, isUnfinished: boolean) {
    super(message)
    this.line = line
    this.isIncomplete = isUnfinished
  }
}

export const isIdentifier = (text: string): boolean => /^[A-Za-z_]\w*$/.test(text)

/** The text of a word that has neither quotes nor expansions. */
export function literalOf(word: Word | undefined): string | undefined {
  const [only] = word ?? []
  return word?.length === 1 && only?.kind === 'text' && !only.isQuoted ? only.text : undefined
}

/**
 * Parses a word as `name=value`, `name+=value` or `name[index]=value`. Inside an array literal, it is used to parse
 * `[index]=value`.
 */
export function assignmentOf(word: Word, pattern = /^([A-Za-z_]\w*)(\[|\+?=)/): Assignment | undefined {
  const [first, ...others] = word
  const [head, name = '', operator] = (first?.kind === 'text' && !first.isQuoted && pattern.exec(first.text)) || []
  if (head === undefined || first?.kind !== 'text') return undefined
  const rest: Word = [{ ...first, text: first.text.slice(head.length) }, ...others]
  if (operator !== '[') return { name, index: undefined, appends: operator === '+=', value: withoutEmpty(rest) }
  for (const [at, part] of rest.entries()) {
    const end = part.kind === 'text' && !part.isQuoted ? /\]\+?=/.exec(part.text) : null
    if (end === null || part.kind !== 'text') continue
    const index = withoutEmpty([...rest.slice(0, at), { ...part, text: part.text.slice(0, end.index) }])
    const value = withoutEmpty([{ ...part, text: part.text.slice(end.index + end[0].length) }, ...rest.slice(at + 1)])
    return { name, index, appends: end[0].includes('+'), value }
  }
  return undefined
}

const withoutEmpty = (word: Word): Word =>
  word.filter(part => part.kind !== 'text' || part.isQuoted || part.text !== '')
