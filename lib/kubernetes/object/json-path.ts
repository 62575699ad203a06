// Evaluates JSONPath in kubectl's dialect (client-go, util/jsonpath), such as
// `.status.conditions[?(@.type=="Ready")].status`. Printer columns and conditions use it to find their values.
//
// A missing field yields no values and is not an error.

export type PathStep =
  | { readonly kind: 'field'; readonly name: string }
  | { readonly kind: 'every' | 'below' }
  | { readonly kind: 'slice'; readonly from: number | undefined; readonly to: number | undefined; readonly by: number }
  | { readonly kind: 'either'; readonly paths: readonly (readonly PathStep[])[] }
  | { readonly kind: 'filter'; readonly left: Operand; readonly operator: string; readonly right: Operand | undefined }

/** A filter operand is either a path relative to the current item or a literal. */
type Operand = { readonly path: readonly PathStep[] } | { readonly value: unknown }

export interface JsonPath {
  readonly steps: readonly PathStep[]
  /** Returns all matching values in order. */
  find(value: unknown): readonly unknown[]
}

const stepsMax = 64

/** Returns undefined if the text is not a valid path. */
export function parseJsonPath(text: string): JsonPath | undefined {
  const steps = readSteps(text.trim())
  return steps === undefined ? undefined : { steps, find: value => findAtPath(steps, value) }
}

export const findAtPath = (steps: readonly PathStep[], value: unknown): readonly unknown[] => evaluate(steps, [value])

const fieldPattern = /^\.((?:\\.|[^.[\\\s])+)/
const quotedPattern = /^'((?:\\.|[^'\\])*)'$|^"((?:\\.|[^"\\])*)"$/
const slicePattern = /^(-?\d+)?(?::(-?\d+)?(?::(\d+))?)?$/
const filterPattern = /^\?\s*\((.*)\)$/s

function readSteps(text: string): readonly PathStep[] | undefined {
  const steps: PathStep[] = []
  for (let rest = text; rest !== '' && rest !== '.';) {
    if (steps.length >= stepsMax) return undefined
    if (rest.startsWith('..')) {
      steps.push({ kind: 'below' })
      rest = rest.startsWith('..[') ? rest.slice(2) : rest.slice(1)
      continue
    }
    if (rest.startsWith('[') || rest.startsWith('.[')) {
      const from = rest.indexOf('[') + 1
      const to = findClosingBracket(rest, from)
      const step = to < 0 ? undefined : readBracket(rest.slice(from, to).trim())
      if (step === undefined) return undefined
      steps.push(step)
      rest = rest.slice(to + 1)
      continue
    }
    const [matched, name] = fieldPattern.exec(rest) ?? []
    if (matched === undefined || name === undefined) return undefined
    steps.push(name === '*' ? { kind: 'every' } : { kind: 'field', name: name.replace(/\\(.)/g, '$1') })
    rest = rest.slice(matched.length)
  }
  return steps
}

/** Returns the index that closes the bracket that is open at `from`, or -1. Brackets inside quotes are ignored. */
function findClosingBracket(text: string, from: number): number {
  let depth = 1
  let quote = ''
  for (let at = from; at < text.length; at++) {
    const character = text[at] as string
    if (character === '\\') at++
    else if (quote !== '') quote = character === quote ? '' : quote
    else if (character === '"' || character === "'") quote = character
    else if (character === '[') depth++
    else if (character === ']' && --depth === 0) return at
  }
  return -1
}

function readBracket(text: string): PathStep | undefined {
  if (text === '*') return { kind: 'every' }
  const [, condition] = filterPattern.exec(text) ?? []
  if (condition !== undefined) return readFilter(condition.trim())
  const quoted = quotedPattern.exec(text)
  if (quoted !== null) return { kind: 'field', name: (quoted[1] ?? quoted[2] ?? '').replace(/\\(.)/g, '$1') }
  if (text.includes(',')) {
    const paths = text.split(',').map(part => readSteps(`[${part.trim()}]`))
    return paths.some(path => path === undefined)
      ? undefined
      : { kind: 'either', paths: paths as (readonly PathStep[])[] }
  }
  const slice = text === '' ? null : slicePattern.exec(text)
  if (slice === null) return undefined
  const [, from, to, by] = slice
  if (!text.includes(':'))
    return { kind: 'slice', from: Number(from), to: from === '-1' ? undefined : Number(from) + 1, by: 1 }
  const numberOf = (digits: string | undefined): number | undefined =>
    digits === undefined ? undefined : Number(digits)
  return { kind: 'slice', from: numberOf(from), to: numberOf(to), by: Math.max(1, Number(by ?? 1)) }
}

function readFilter(text: string): PathStep | undefined {
  const [, left = '', operator = '', right = ''] = /^(.*?)\s*(==|!=|<=|>=|<|>)\s*(.*)$/s.exec(text) ?? [undefined, text]
  const first = readOperand(left)
  const second = operator === '' ? undefined : readOperand(right)
  if (first === undefined || (operator !== '' && second === undefined)) return undefined
  return { kind: 'filter', left: first, operator, right: second }
}

function readOperand(text: string): Operand | undefined {
  if (text.startsWith('@')) {
    const path = readSteps(text.slice(1))
    return path === undefined ? undefined : { path }
  }
  const quoted = quotedPattern.exec(text)
  if (quoted !== null) return { value: (quoted[1] ?? quoted[2] ?? '').replace(/\\(.)/g, '$1') }
  if (text === 'true' || text === 'false') return { value: text === 'true' }
  return text !== '' && !Number.isNaN(Number(text)) ? { value: Number(text) } : undefined
}

function evaluate(steps: readonly PathStep[], values: readonly unknown[]): readonly unknown[] {
  let found = values
  for (const step of steps) found = found.flatMap(value => applyStep(step, value))
  return found
}

function applyStep(step: PathStep, value: unknown): readonly unknown[] {
  if (typeof value !== 'object' || value === null) return []
  const fields = value as Readonly<Record<string, unknown>>
  switch (step.kind) {
    case 'field':
      return !Array.isArray(value) && Object.hasOwn(fields, step.name) ? [fields[step.name]] : []
    case 'every':
      return Object.values(value)
    case 'below':
      return [value, ...Object.values(value).flatMap(part => applyStep(step, part))]
    case 'slice':
      return Array.isArray(value) ? value.slice(step.from, step.to).filter((_, index) => index % step.by === 0) : []
    case 'either':
      return step.paths.flatMap(path => evaluate(path, [value]))
    case 'filter':
      return Array.isArray(value) ? value.filter(item => matchesFilter(step, item)) : []
  }
}

function matchesFilter({ left, operator, right }: Extract<PathStep, { kind: 'filter' }>, item: unknown): boolean {
  const read = (operand: Operand): unknown => ('path' in operand ? evaluate(operand.path, [item])[0] : operand.value)
  const a = read(left)
  if (right === undefined) return a !== undefined
  const b = read(right)
  if (a === undefined || b === undefined) return false
  if (operator === '==') return a === b
  if (operator === '!=') return a !== b
  if (typeof a !== typeof b || (typeof a !== 'number' && typeof a !== 'string')) return false
  // The cast is safe, because the same operators work for numbers and strings.
  const [x, y] = [a as string, b as string]
  return operator === '<' ? x < y : operator === '>' ? x > y : operator === '<=' ? x <= y : x >= y
}
