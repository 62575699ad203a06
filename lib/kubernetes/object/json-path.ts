// Evaluates JSONPath in kubectl's dialect (client-go, util/jsonpath), such as
// `.status.conditions[?(@.type=="Ready")].status`. Printer columns and conditions use it to find their values.
//
// A missing field yields no values and is not an error.

type Step =
  | { readonly kind: 'field'; readonly name: string }
  | { readonly kind: 'every' | 'below' }
  | { readonly kind: 'slice'; readonly from: number | undefined; readonly to: number | undefined; readonly by: number }
  | { readonly kind: 'either'; readonly paths: readonly (readonly Step[])[] }
  | { readonly kind: 'filter'; readonly left: Operand; readonly operator: string; readonly right: Operand | undefined }

/** A filter operand is either a path relative to the current item or a literal. */
type Operand = { readonly path: readonly Step[] } | { readonly value: unknown }

export interface JsonPath {
  /** Returns all matching values in order. */
  find(value: unknown): readonly unknown[]
}

const stepsMax = 64

/** Returns undefined if the text is not a valid path. */
export function parseJsonPath(text: string): JsonPath | undefined {
  const steps = readSteps(text.trim())
  return steps === undefined ? undefined : { find: value => follow(steps, [value]) }
}

const fieldForm = /^\.((?:\\.|[^.[\\\s])+)/
const quotedForm = /^'((?:\\.|[^'\\])*)'$|^"((?:\\.|[^"\\])*)"$/
const sliceForm = /^(-?\d+)?(?::(-?\d+)?(?::(\d+))?)?$/
const filterForm = /^\?\s*\((.*)\)$/s

function readSteps(text: string): readonly Step[] | undefined {
  const steps: Step[] = []
  for (let rest = text; rest !== '' && rest !== '.'; ) {
    if (steps.length >= stepsMax) return undefined
    if (rest.startsWith('..')) {
      steps.push({ kind: 'below' })
      rest = rest.startsWith('..[') ? rest.slice(2) : rest.slice(1)
      continue
    }
    if (rest.startsWith('[') || rest.startsWith('.[')) {
      const from = rest.indexOf('[') + 1
      const to = closing(rest, from)
      const step = to < 0 ? undefined : readBracket(rest.slice(from, to).trim())
      if (step === undefined) return undefined
      steps.push(step)
      rest = rest.slice(to + 1)
      continue
    }
    const [said, name] = fieldForm.exec(rest) ?? []
    if (said === undefined || name === undefined) return undefined
    steps.push(name === '*' ? { kind: 'every' } : { kind: 'field', name: name.replace(/\\(.)/g, '$1') })
    rest = rest.slice(said.length)
  }
  return steps
}

/** Returns the index that closes the bracket that is open at `from`, or -1. Brackets inside quotes are ignored. */
function closing(text: string, from: number): number {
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

function readBracket(text: string): Step | undefined {
  if (text === '*') return { kind: 'every' }
  const [, condition] = filterForm.exec(text) ?? []
  if (condition !== undefined) return readFilter(condition.trim())
  const quoted = quotedForm.exec(text)
  if (quoted !== null) return { kind: 'field', name: (quoted[1] ?? quoted[2] ?? '').replace(/\\(.)/g, '$1') }
  if (text.includes(',')) {
    const paths = text.split(',').map(part => readSteps(`[${part.trim()}]`))
    return paths.some(path => path === undefined) ? undefined : { kind: 'either', paths: paths as (readonly Step[])[] }
  }
  const slice = text === '' ? null : sliceForm.exec(text)
  if (slice === null) return undefined
  const [, from, to, by] = slice
  if (!text.includes(':')) return { kind: 'slice', from: Number(from), to: from === '-1' ? undefined : Number(from) + 1, by: 1 }
  const numberOf = (digits: string | undefined): number | undefined => (digits === undefined ? undefined : Number(digits))
  return { kind: 'slice', from: numberOf(from), to: numberOf(to), by: Math.max(1, Number(by ?? 1)) }
}

function readFilter(text: string): Step | undefined {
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
  const quoted = quotedForm.exec(text)
  if (quoted !== null) return { value: (quoted[1] ?? quoted[2] ?? '').replace(/\\(.)/g, '$1') }
  if (text === 'true' || text === 'false') return { value: text === 'true' }
  return text !== '' && !Number.isNaN(Number(text)) ? { value: Number(text) } : undefined
}

function follow(steps: readonly Step[], values: readonly unknown[]): readonly unknown[] {
  let found = values
  for (const step of steps) found = found.flatMap(value => after(step, value))
  return found
}

function after(step: Step, value: unknown): readonly unknown[] {
  if (typeof value !== 'object' || value === null) return []
  const fields = value as Readonly<Record<string, unknown>>
  switch (step.kind) {
    case 'field':
      return !Array.isArray(value) && Object.hasOwn(fields, step.name) ? [fields[step.name]] : []
    case 'every':
      return Object.values(value)
    case 'below':
      return [value, ...Object.values(value).flatMap(part => after(step, part))]
    case 'slice':
      return Array.isArray(value) ? value.slice(step.from, step.to).filter((_, index) => index % step.by === 0) : []
    case 'either':
      return step.paths.flatMap(path => follow(path, [value]))
    case 'filter':
      return Array.isArray(value) ? value.filter(item => holds(step, item)) : []
  }
}

function holds({ left, operator, right }: Extract<Step, { kind: 'filter' }>, item: unknown): boolean {
  const read = (operand: Operand): unknown => ('path' in operand ? follow(operand.path, [item])[0] : operand.value)
  const a = read(left)
  if (right === undefined) return a !== undefined
  const b = read(right)
  if (a === undefined || b === undefined) return false
  if (operator === '==') return a === b
  if (operator === '!=') return a !== b
  if (typeof a !== typeof b || (typeof a !== 'number' && typeof a !== 'string')) return false
  const [x, y] = [a as string, b as string] // The cast is safe, because the same operators work for numbers and strings.
  return operator === '<' ? x < y : operator === '>' ? x > y : operator === '<=' ? x <= y : x >= y
}
