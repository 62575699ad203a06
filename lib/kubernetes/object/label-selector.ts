// Handles label selectors in the string form of list and watch requests (`app=web,tier in (a,b),!x`) and in the object
// form of specs.
//
// Both forms become a list of requirements that must all hold. An empty list selects everything, and `nothing` selects
// no object. Errors use upstream's messages (k8s.io/apimachinery/pkg/labels, apis/meta/v1/validation).

import { getOwn } from '../../runtime/std/index.js'
import type { LabelSelector } from './api-object.js'
import { addError, aggregateText, at, type FieldError, fieldErrorText, invalid } from './field-errors.js'
import { labelValueErrors, qualifiedNameErrors } from './name-validation.js'

export type LabelOperator = '=' | '==' | '!=' | 'in' | 'notin' | 'exists' | '!' | 'gt' | 'lt'

export interface LabelRequirement {
  readonly key: string
  readonly operator: LabelOperator
  readonly values: readonly string[]
}

export interface Selector {
  readonly requirements: readonly LabelRequirement[]
  readonly nothing?: true
}

export type SelectorResult =
  { readonly ok: true; readonly selector: Selector } | { readonly ok: false; readonly fault: string }

export const everything: Selector = { requirements: [] }
export const nothing: Selector = { requirements: [], nothing: true }

export function matchesLabels(selector: Selector, labels: Readonly<Record<string, string>> | undefined): boolean {
  if (selector.nothing) return false
  for (const requirement of selector.requirements) if (!matchesRequirement(requirement, labels)) return false
  return true
}

/**
 * Converts an equality map, such as a Service's selector. An empty map selects everything. The caller must decide what
 * a missing map means.
 */
export function selectorOfMap(labels: Readonly<Record<string, string>> | undefined): Selector {
  return {
    requirements: sortByKey(
      Object.entries(labels ?? {}).map(([key, value]) => ({ key, operator: '=', values: [value] }))
    )
  }
}

/** Converts a valid LabelSelector. An absent selector selects nothing, and an empty one selects everything. */
export function selectorOf(object: LabelSelector | undefined): Selector {
  if (object === undefined) return nothing
  const operators: Readonly<Record<string, LabelOperator>> = {
    In: 'in',
    NotIn: 'notin',
    Exists: 'exists',
    DoesNotExist: '!'
  }
  const expressions = (object.matchExpressions ?? []).map(({ key, operator, values }) => {
    const mapped = Object.hasOwn(operators, operator) ? operators[operator] : undefined
    return mapped === undefined ? undefined : { key, operator: mapped, values: values ?? [] }
  })
  if (expressions.includes(undefined)) return nothing
  return {
    requirements: sortByKey([
      ...selectorOfMap(object.matchLabels).requirements,
      ...expressions.filter(found => found !== undefined)
    ])
  }
}

/** Returns the string form, as used in a Scale object and by `kubectl -l`. */
export function formatSelector(selector: Selector): string {
  return selector.requirements.map(formatRequirement).join(',')
}

/** Formats a LabelSelector as kubectl prints it, with `<none>` for an empty selector. */
export function formatLabelSelector(object: LabelSelector | undefined): string {
  const text = formatSelector(selectorOf(object))
  return text === '' ? '<none>' : text
}

/** Formats a selector as Go prints a `*LabelSelector`. Scripts search events for this text. */
export function formatSelectorAsGo(selector: LabelSelector | undefined): string {
  if (selector === undefined) return 'nil'
  const { matchLabels = {}, matchExpressions = [] } = selector
  // biome-ignore format: one thought
  const labels = Object.keys(matchLabels).sort().map(key => `${key}: ${getOwn(matchLabels, key)},`)
  const expressions = matchExpressions.map(
    ({ key, operator, values = [] }) =>
      `LabelSelectorRequirement{Key:${key},Operator:${operator},Values:[${values.join(' ')}],},`
  )
  return `&LabelSelector{MatchLabels:map[string]string{${labels.join('')}},MatchExpressions:[]LabelSelectorRequirement{${expressions.join('')}},}`
}

export function parseLabelSelector(text: string): SelectorResult {
  if (text === '') return { ok: true, selector: everything }
  if (text.length > selectorTextMax)
    return { ok: false, fault: `selector is longer than ${selectorTextMax} characters` }
  const parser = new SelectorParser(tokenize(text))
  try {
    return { ok: true, selector: { requirements: sortByKey(parser.selector()) } }
  } catch (error) {
    if (error instanceof SelectorError) return { ok: false, fault: error.message }
    throw error
  }
}

/** The limit is in characters. A longer URL is rejected before it reaches the parser. */
export const selectorTextMax = 65536

export function validateLabels(labels: Readonly<Record<string, string>> | undefined, path: string): FieldError[] {
  const errors: FieldError[] = []
  for (const key in labels) {
    const value = labels[key] as string
    for (const message of qualifiedNameErrors(key)) addError(errors, () => invalid(path, key, message))
    for (const message of labelValueErrors(value)) addError(errors, () => invalid(path, value, message))
  }
  return errors
}

function matchesRequirement(
  { key, operator, values }: LabelRequirement,
  labels: Readonly<Record<string, string>> | undefined
): boolean {
  const value = getOwn(labels, key)
  switch (operator) {
    case '=':
    case '==':
    case 'in':
      return value !== undefined && values.includes(value)
    case '!=':
    case 'notin':
      return value === undefined || !values.includes(value)
    case 'exists':
      return value !== undefined
    case '!':
      return value === undefined
    case 'gt':
    case 'lt': {
      const bound = values[0]
      if (value === undefined || bound === undefined || !isInteger(value) || !isInteger(bound)) return false
      return operator === 'gt' ? BigInt(value) > BigInt(bound) : BigInt(value) < BigInt(bound)
    }
  }
}

const isInteger = (text: string): boolean => /^-?[0-9]{1,19}$/.test(text)

function sortByKey(requirements: readonly LabelRequirement[]): LabelRequirement[] {
  return requirements.toSorted((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
}

function formatRequirement({ key, operator, values }: LabelRequirement): string {
  const list = values.toSorted().join(',')
  switch (operator) {
    case 'exists':
      return key
    case '!':
      return `!${key}`
    case 'in':
    case 'notin':
      return `${key} ${operator} (${list})`
    case 'gt':
      return `${key}>${list}`
    case 'lt':
      return `${key}<${list}`
    default:
      return `${key}${operator}${list}`
  }
}

class SelectorError extends Error {}

interface Token {
  readonly kind: 'identifier' | 'in' | 'notin' | '=' | '==' | '!=' | '!' | '<' | '>' | '(' | ')' | ',' | 'end' | 'error'
  readonly text: string
}

const symbols = '=!(),><'
const blanks = ' \t\r\n'
const isToken = (text: string): text is Token['kind'] =>
  ['=', '==', '!=', '!', '<', '>', '(', ')', ',', 'in', 'notin'].includes(text)

function tokenize(text: string): Token[] {
  const found: Token[] = []
  let index = 0
  while (index < text.length) {
    const start = text[index] as string
    if (blanks.includes(start)) {
      index++
    } else if (symbols.includes(start)) {
      const two = text.slice(index, index + 2)
      const symbol = isToken(two) && symbols.includes(two[1] as string) ? two : start
      found.push({ kind: isToken(symbol) ? symbol : 'error', text: symbol })
      index += symbol.length
    } else {
      let end = index
      while (end < text.length && !symbols.includes(text[end] as string) && !blanks.includes(text[end] as string)) end++
      const word = text.slice(index, end)
      found.push({ kind: word === 'in' || word === 'notin' ? word : 'identifier', text: word })
      index = end
    }
  }
  found.push({ kind: 'end', text: '' })
  return found
}

/** A recursive descent parser for upstream's grammar: requirement { ',' requirement }. */
class SelectorParser {
  readonly #tokens: readonly Token[]
  #next = 0

  constructor(found: readonly Token[]) {
    this.#tokens = found
  }

  selector(): LabelRequirement[] {
    const requirements: LabelRequirement[] = []
    for (;;) {
      const first = this.#peek()
      if (first.kind === 'end') return requirements
      if (!isIdentifier(first) && first.kind !== '!')
        throw new SelectorError(`found '${first.text}', expected: !, identifier, or 'end of string'`)
      try {
        requirements.push(this.#requirement())
      } catch (error) {
        if (error instanceof SelectorError) throw new SelectorError(`unable to parse requirement: ${error.message}`)
        throw error
      }
      const after = this.#take()
      if (after.kind === 'end') return requirements
      if (after.kind !== ',') throw new SelectorError(`found '${after.text}', expected: ',' or 'end of string'`)
      const next = this.#peek()
      if (!isIdentifier(next) && next.kind !== '!')
        throw new SelectorError(`found '${next.text}', expected: identifier after ','`)
    }
  }

  #requirement(): LabelRequirement {
    let token = this.#take()
    const negated = token.kind === '!'
    if (negated) token = this.#take()
    if (!isIdentifier(token)) throw new SelectorError(`found '${token.text}', expected: identifier`)
    const key = token.text
    const messages = qualifiedNameErrors(key)
    if (messages.length > 0) throw new SelectorError(fieldErrorText(invalid('', key, messages.join('; '))))
    if (negated) return { key, operator: '!', values: [] }
    const next = this.#peek()
    if (next.kind === 'end' || next.kind === ',') return { key, operator: 'exists', values: [] }
    const operator = this.#operator()
    const values = operator === 'in' || operator === 'notin' ? this.#values() : [this.#exactValue()]
    validateValues(key, operator, values)
    return { key, operator, values }
  }

  #operator(): LabelOperator {
    const token = this.#take()
    switch (token.kind) {
      case 'in':
      case 'notin':
      case '=':
      case '==':
      case '!=':
        return token.kind
      case '>':
        return 'gt'
      case '<':
        return 'lt'
      default:
        throw new SelectorError(`found '${token.text}', expected: in, notin, =, ==, !=, gt, lt`)
    }
  }

  #values(): string[] {
    const open = this.#take()
    if (open.kind !== '(') throw new SelectorError(`found '${open.text}' expected: '('`)
    const first = this.#peek()
    if (first.kind === ')') {
      this.#take()
      return ['']
    }
    if (!isIdentifier(first) && first.kind !== ',')
      throw new SelectorError(`found '${first.text}', expected: ',', ')' or identifier`)
    const values = new Set<string>()
    let expectValue = true
    for (;;) {
      const token = this.#take()
      if (isIdentifier(token)) {
        if (!expectValue) throw new SelectorError(`found '${token.text}', expected: ',' or ')'`)
        values.add(token.text)
        expectValue = false
      } else if (token.kind === ',') {
        if (expectValue) values.add('')
        expectValue = true
      } else if (token.kind === ')') {
        if (expectValue) values.add('')
        return [...values].sort()
      } else {
        throw new SelectorError(`found '${token.text}', expected: ${expectValue ? "',', or identifier" : "',' or ')'"}`)
      }
    }
  }

  #exactValue(): string {
    const next = this.#peek()
    if (next.kind === 'end' || next.kind === ',') return ''
    const token = this.#take()
    if (!isIdentifier(token)) throw new SelectorError(`found '${token.text}', expected: identifier`)
    return token.text
  }

  #peek(): Token {
    return this.#tokens[this.#next] as Token
  }

  #take(): Token {
    const token = this.#peek()
    if (token.kind !== 'end') this.#next++
    return token
  }
}

/** `in` and `notin` are identifiers wherever no operator is expected. */
const isIdentifier = (token: Token): boolean =>
  token.kind === 'identifier' || token.kind === 'in' || token.kind === 'notin'

function validateValues(key: string, operator: LabelOperator, values: readonly string[]): void {
  const errors: FieldError[] = []
  values.forEach((value, index) => {
    if ((operator === 'gt' || operator === 'lt') && !isInteger(value)) {
      addError(errors, () =>
        invalid(at('values', index), value, "for 'Gt', 'Lt' operators, the value must be an integer")
      )
    }
    const messages = labelValueErrors(value)
    if (messages.length > 0) addError(errors, () => invalid(at(at('values', index), key), value, messages.join('; ')))
  })
  if (errors.length > 0) throw new SelectorError(aggregateText(errors))
}
