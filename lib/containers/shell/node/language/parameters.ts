// Expands `$name` and `${name...}`, including defaults, lengths, slices, patterns and arrays.

import { lowerCase, quoted, unescaped, upperCase } from '../system/bytes.js'
import type { Pattern } from '../system/patterns.js'
import { placeOf } from './arithmetic.js'
import { expandNumber, expandText, expandToPattern, type Piece, piecesOf } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import { ScriptError } from './jumps.js'
import { isName, literalOf, type Parameter } from './syntax.js'

interface Found {
  readonly name: string
  readonly key?: string
  /** Empty if the parameter is unset. */
  readonly values: readonly string[]
  /** For a list: whether quoted values stay separate (`@`) or are joined (`*`). */
  readonly list?: string
}

export async function expandParameter(shell: Interpreter, parameter: Parameter): Promise<readonly Piece[]> {
  const { prefix, operator = '', isQuoted } = parameter
  const found = await find(shell, parameter)
  if (/^:?[-=+?]$/.test(operator)) return alternative(shell, parameter, found)
  if (found.values.length === 0 && found.list === undefined && shell.options.has('nounset'))
    throw new ScriptError(`${found.name}: ${shell.dialect === 'bash' ? 'unbound variable' : 'parameter not set'}`)
  if (prefix === '#') {
    const length = found.list === undefined ? (found.values[0] ?? '').length : found.values.length
    return piecesFor(shell, { name: found.name, values: [String(length)] }, isQuoted)
  }
  const isPlain = operator === '' || operator.startsWith('names')
  return piecesFor(shell, isPlain ? found : { ...found, values: await transformed(shell, parameter, found) }, isQuoted)
}

function piecesFor(shell: Interpreter, { values, list }: Found, isQuoted: boolean): readonly Piece[] {
  const kind = isQuoted ? 'quoted' : 'expanded'
  const joint = list === '*' ? shell.separators.charAt(0) : ' '
  if (list === undefined || (list === '*' && isQuoted)) return [{ kind, text: values.join(joint) }]
  return values.flatMap((text, at): Piece[] => [...(at === 0 ? [] : [{ kind: 'gap', text: joint } as const]), { kind, text }])
}

async function find(shell: Interpreter, { name, index, prefix, operator }: Parameter): Promise<Found> {
  const { variables } = shell
  if (operator?.startsWith('names')) {
    const names = variables.names().filter(one => one.startsWith(name) && variables.entries(one).length > 0)
    return { name, values: names.sort(), list: operator.slice(-1) }
  }
  const subscript = index === undefined ? undefined : (literalOf(index) ?? (await expandText(shell, index)))
  if (prefix !== '!') return lookUp(shell, name, subscript)
  if (subscript === '@' || subscript === '*') return { name, values: variables.entries(name).map(([key]) => key), list: subscript }
  if (variables.own(name)?.flags.includes('n')) return { name, values: [variables.target(name)] }
  const [target] = lookUp(shell, name, subscript).values
  if (target === undefined) throw new ScriptError(`${name}: invalid indirect expansion`, true)
  const place = /^(\d+|[@*#?$!-])$/.test(target) ? { name: target, index: undefined } : placeOf(target)
  if (place === undefined) throw new ScriptError(`${target}: invalid variable name`, true)
  return lookUp(shell, place.name, place.index)
}

function lookUp(shell: Interpreter, name: string, subscript: string | undefined): Found {
  if (name === '@' || name === '*') return { name, values: shell.args, list: name }
  if (subscript === '@' || subscript === '*')
    return { name, values: shell.variables.entries(name).map(([, value]) => value), list: subscript }
  const key = shell.keyOf(name, subscript)
  const value = subscript === undefined ? shell.parameter(name) : shell.variables.get(name, key)
  return { name, key, values: value === undefined ? [] : [value] }
}

async function alternative(
  shell: Interpreter,
  { operator = '', operand = [], isQuoted }: Parameter,
  found: Found
): Promise<readonly Piece[]> {
  const { name, values } = found
  const isMissing = values.length === 0 || (operator.startsWith(':') && values.length === 1 && values[0] === '')
  const sign = operator.slice(-1)
  if (sign === '+' ? isMissing : !isMissing) return piecesFor(shell, sign === '+' ? { ...found, values: [] } : found, isQuoted)
  if (sign === '?') {
    const usual = operator === '?' ? 'parameter not set' : 'parameter null or not set'
    throw new ScriptError(`${name}: ${(await expandText(shell, operand)) || usual}`)
  }
  if (sign === '=') {
    if (!isName(name)) throw new ScriptError(`$${name}: cannot assign in this way`)
    const value = await expandText(shell, operand)
    shell.assign(name, value, found.key)
    return piecesFor(shell, { name, values: [value] }, isQuoted)
  }
  const pieces = (await piecesOf(shell, operand)).map((piece): Piece => (piece.kind === 'literal' ? { ...piece, kind: 'expanded' } : piece))
  return isQuoted ? [{ kind: 'quoted', text: '' }, ...pieces] : pieces
}

const conversions: Readonly<Record<string, (value: string) => string>> = {
  '@Q': quoted,
  '@U': upperCase,
  '@L': lowerCase,
  '@u': value => upperCase(value.charAt(0)) + value.slice(1),
  '@E': value => unescaped(value, 'format')
}

async function transformed(shell: Interpreter, parameter: Parameter, found: Found): Promise<readonly string[]> {
  const { operator = '', operand = [], second } = parameter
  const { values } = found
  if (operator === ':') return sliced(shell, parameter, found)
  const conversion = conversions[operator]
  if (conversion !== undefined) return values.map(conversion)
  const pattern = await expandToPattern(shell, operand)
  const isDouble = operator.length === 2
  switch (operator.charAt(0)) {
    case '#':
      return values.map(value => value.slice(Math.max(0, pattern.prefix(value, isDouble))))
    case '%':
      return values.map(value => value.slice(0, value.length - Math.max(0, pattern.suffix(value, isDouble))))
    case '/': {
      // Since bash 5.2, an unquoted `&` in the replacement stands for the matched text.
      const pieces = await piecesOf(shell, second ?? [])
      const by = (match: string): string =>
        pieces
          .map(({ kind, text }) =>
            kind === 'quoted' || shell.dialect === 'ash' ? text : text.replace(/\\?&/g, one => (one === '&' ? match : '&'))
          )
          .join('')
      const results: string[] = []
      for (const value of values) results.push(await replaced(shell, value, pattern, operator, by))
      return results
    }
    default: {
      const convert = operator.startsWith('^') ? upperCase : lowerCase
      if (isDouble && operand.length === 0) return values.map(convert)
      return values.map(value =>
        value.replace(isDouble ? /./gs : /^./s, char => (operand.length === 0 || pattern.matches(char) ? convert(char) : char))
      )
    }
  }
}

async function replaced(
  { process }: Interpreter,
  value: string,
  pattern: Pattern,
  operator: string,
  by: (match: string) => string
): Promise<string> {
  if (operator === '/#' || operator === '/%') {
    const length = operator === '/#' ? pattern.prefix(value, true) : pattern.suffix(value, true)
    if (length < 0) return value
    const cut = operator === '/#' ? length : value.length - length
    return operator === '/#' ? by(value.slice(0, cut)) + value.slice(cut) : value.slice(0, cut) + by(value.slice(cut))
  }
  let [result, from, count] = ['', 0, 0]
  for (let at = 0; at < value.length; at = Math.max(at + 1, from)) {
    if (value.length > 1024) await process.breathe()
    const length = pattern.prefix(value, true, at)
    if (length <= 0) continue
    result += value.slice(from, at) + by(value.slice(at, at + length))
    process.afford(result.length + ++count * 64)
    from = at + length
    if (operator === '/') break
  }
  return result + value.slice(from)
}

async function sliced(shell: Interpreter, { operand = [], second }: Parameter, { name, values, list }: Found): Promise<readonly string[]> {
  const offset = Number(await expandNumber(shell, operand))
  const length = second === undefined ? undefined : Number(await expandNumber(shell, second))
  const whole = list === undefined ? (values[0] ?? '') : name === list ? [shell.name, ...values] : values
  const start = offset < 0 ? whole.length + offset : offset
  const end = length === undefined ? whole.length : length < 0 ? whole.length + length : start + length
  if (start < 0 || start > whole.length) return []
  if (end < start && shell.dialect === 'bash') throw new ScriptError(`${length}: substring expression < 0`, true)
  const part = whole.slice(start, Math.max(start, end))
  return typeof part === 'string' ? [part] : part
}
