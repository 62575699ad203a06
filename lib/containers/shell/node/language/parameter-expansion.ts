// Expands `$name` and `${name...}`, including defaults, lengths, slices, patterns and arrays.

import { expandEscapes, lowerCase, shellQuote, upperCase } from '../system/byte-strings.js'
import type { GlobPattern } from '../system/glob-patterns.js'
import { parseVariableRef } from './arithmetic.js'
import { ScriptError } from './control-flow-exceptions.js'
import { expandNumber, expandText, expandToFragments, expandToPattern, type WordFragment } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import { isIdentifier, literalOf, type Parameter } from './syntax-tree.js'

interface ResolvedParameter {
  readonly name: string
  readonly key?: string
  /** Empty if the parameter is unset. */
  readonly values: readonly string[]
  /** For a list: whether quoted values stay separate (`@`) or are joined (`*`). */
  readonly list?: string
}

export async function expandParameter(shell: Interpreter, parameter: Parameter): Promise<readonly WordFragment[]> {
  const { prefix, operator = '', isQuoted } = parameter
  const resolved = await resolveParameter(shell, parameter)
  if (/^:?[-=+?]$/.test(operator)) return expandConditional(shell, parameter, resolved)
  if (resolved.values.length === 0 && resolved.list === undefined && shell.options.has('nounset'))
    throw new ScriptError(`${resolved.name}: ${shell.dialect === 'bash' ? 'unbound variable' : 'parameter not set'}`)
  if (prefix === '#') {
    const length = resolved.list === undefined ? (resolved.values[0] ?? '').length : resolved.values.length
    return toFragments(shell, { name: resolved.name, values: [String(length)] }, isQuoted)
  }
  const isPlain = operator === '' || operator.startsWith('names')
  return toFragments(
    shell,
    isPlain ? resolved : { ...resolved, values: await applyOperator(shell, parameter, resolved) },
    isQuoted
  )
}

function toFragments(
  shell: Interpreter,
  { values, list }: ResolvedParameter,
  isQuoted: boolean
): readonly WordFragment[] {
  const kind = isQuoted ? 'quoted' : 'expanded'
  const separator = list === '*' ? shell.separators.charAt(0) : ' '
  if (list === undefined || (list === '*' && isQuoted)) return [{ kind, text: values.join(separator) }]
  return values.flatMap((text, at): WordFragment[] => [
    ...(at === 0 ? [] : [{ kind: 'gap', text: separator } as const]),
    { kind, text }
  ])
}

async function resolveParameter(
  shell: Interpreter,
  { name, index, prefix, operator }: Parameter
): Promise<ResolvedParameter> {
  const { variables } = shell
  if (operator?.startsWith('names')) {
    const names = variables
      .names()
      .filter(candidate => candidate.startsWith(name) && variables.entries(candidate).length > 0)
    return { name, values: names.sort(), list: operator.slice(-1) }
  }
  const subscript = index === undefined ? undefined : (literalOf(index) ?? (await expandText(shell, index)))
  if (prefix !== '!') return lookUp(shell, name, subscript)
  if (subscript === '@' || subscript === '*')
    return { name, values: variables.entries(name).map(([key]) => key), list: subscript }
  if (variables.findDirect(name)?.flags.includes('n')) return { name, values: [variables.resolveNameref(name)] }
  const [target] = lookUp(shell, name, subscript).values
  if (target === undefined) throw new ScriptError(`${name}: invalid indirect expansion`, true)
  const ref = /^(\d+|[@*#?$!-])$/.test(target) ? { name: target, index: undefined } : parseVariableRef(target)
  if (ref === undefined) throw new ScriptError(`${target}: invalid variable name`, true)
  return lookUp(shell, ref.name, ref.index)
}

function lookUp(shell: Interpreter, name: string, subscript: string | undefined): ResolvedParameter {
  if (name === '@' || name === '*') return { name, values: shell.args, list: name }
  if (subscript === '@' || subscript === '*')
    return { name, values: shell.variables.entries(name).map(([, value]) => value), list: subscript }
  const key = shell.keyOf(name, subscript)
  const value = subscript === undefined ? shell.parameter(name) : shell.variables.get(name, key)
  return { name, key, values: value === undefined ? [] : [value] }
}

async function expandConditional(
  shell: Interpreter,
  { operator = '', operand = [], isQuoted }: Parameter,
  resolved: ResolvedParameter
): Promise<readonly WordFragment[]> {
  const { name, values } = resolved
  const isMissing = values.length === 0 || (operator.startsWith(':') && values.length === 1 && values[0] === '')
  const sign = operator.slice(-1)
  if (sign === '+' ? isMissing : !isMissing)
    return toFragments(shell, sign === '+' ? { ...resolved, values: [] } : resolved, isQuoted)
  if (sign === '?') {
    const defaultMessage = operator === '?' ? 'parameter not set' : 'parameter null or not set'
    throw new ScriptError(`${name}: ${(await expandText(shell, operand)) || defaultMessage}`)
  }
  if (sign === '=') {
    if (!isIdentifier(name)) throw new ScriptError(`$${name}: cannot assign in this way`)
    const value = await expandText(shell, operand)
    shell.assign(name, value, resolved.key)
    return toFragments(shell, { name, values: [value] }, isQuoted)
  }
  const fragments = (await expandToFragments(shell, operand)).map(
    (fragment): WordFragment => (fragment.kind === 'literal' ? { ...fragment, kind: 'expanded' } : fragment)
  )
  return isQuoted ? [{ kind: 'quoted', text: '' }, ...fragments] : fragments
}

const conversions: Readonly<Record<string, (value: string) => string>> = {
  '@Q': shellQuote,
  '@U': upperCase,
  '@L': lowerCase,
  '@u': value => upperCase(value.charAt(0)) + value.slice(1),
  '@E': value => expandEscapes(value, 'format')
}

async function applyOperator(
  shell: Interpreter,
  parameter: Parameter,
  resolved: ResolvedParameter
): Promise<readonly string[]> {
  const { operator = '', operand = [], secondOperand } = parameter
  const { values } = resolved
  if (operator === ':') return sliceValue(shell, parameter, resolved)
  const conversion = conversions[operator]
  if (conversion !== undefined) return values.map(conversion)
  const pattern = await expandToPattern(shell, operand)
  const isDouble = operator.length === 2
  switch (operator.charAt(0)) {
    case '#':
      return values.map(value => value.slice(Math.max(0, pattern.matchPrefix(value, isDouble))))
    case '%':
      return values.map(value => value.slice(0, value.length - Math.max(0, pattern.matchSuffix(value, isDouble))))
    case '/': {
      // Since bash 5.2, an unquoted `&` in the replacement stands for the matched text.
      const fragments = await expandToFragments(shell, secondOperand ?? [])
      const replacementFor = (match: string): string =>
        fragments
          .map(({ kind, text }) =>
            kind === 'quoted' || shell.dialect === 'ash'
              ? text
              : text.replace(/\\?&/g, token => (token === '&' ? match : '&'))
          )
          .join('')
      const results: string[] = []
      for (const value of values) results.push(await replaceMatches(shell, value, pattern, operator, replacementFor))
      return results
    }
    default: {
      const convert = operator.startsWith('^') ? upperCase : lowerCase
      if (isDouble && operand.length === 0) return values.map(convert)
      return values.map(value =>
        value.replace(isDouble ? /./gs : /^./s, char =>
          operand.length === 0 || pattern.matches(char) ? convert(char) : char
        )
      )
    }
  }
}

async function replaceMatches(
  { process }: Interpreter,
  value: string,
  pattern: GlobPattern,
  operator: string,
  replacementFor: (match: string) => string
): Promise<string> {
  if (operator === '/#' || operator === '/%') {
    const length = operator === '/#' ? pattern.matchPrefix(value, true) : pattern.matchSuffix(value, true)
    if (length < 0) return value
    const cut = operator === '/#' ? length : value.length - length
    return operator === '/#'
      ? replacementFor(value.slice(0, cut)) + value.slice(cut)
      : value.slice(0, cut) + replacementFor(value.slice(cut))
  }
  let [result, from, count] = ['', 0, 0]
  for (let at = 0; at < value.length; at = Math.max(at + 1, from)) {
    if (value.length > 1024) await process.yieldCpu()
    const length = pattern.matchPrefix(value, true, at)
    if (length <= 0) continue
    result += value.slice(from, at) + replacementFor(value.slice(at, at + length))
    process.checkMemory(result.length + ++count * 64)
    from = at + length
    if (operator === '/') break
  }
  return result + value.slice(from)
}

async function sliceValue(
  shell: Interpreter,
  { operand = [], secondOperand }: Parameter,
  { name, values, list }: ResolvedParameter
): Promise<readonly string[]> {
  const offset = Number(await expandNumber(shell, operand))
  const length = secondOperand === undefined ? undefined : Number(await expandNumber(shell, secondOperand))
  const whole = list === undefined ? (values[0] ?? '') : name === list ? [shell.name, ...values] : values
  const start = offset < 0 ? whole.length + offset : offset
  const end = length === undefined ? whole.length : length < 0 ? whole.length + length : start + length
  if (start < 0 || start > whole.length) return []
  if (end < start && shell.dialect === 'bash') throw new ScriptError(`${length}: substring expression < 0`, true)
  const part = whole.slice(start, Math.max(start, end))
  return typeof part === 'string' ? [part] : part
}
