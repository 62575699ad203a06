// The builtins that create, list and remove variables and set their attributes: declare, local, export, readonly and unset.

import { asLines, quoted } from '../system/bytes.js'
import { Failure, unsupported } from '../system/failures.js'
import { parseOptions } from '../system/options.js'
import { placeOf } from './arithmetic.js'
import { assign, type Declared, type Expanded } from './assignments.js'
import type { Interpreter } from './interpreter.js'
import { ScriptError } from './jumps.js'
import { isName } from './syntax.js'

const ofDeclare = 'aAfFgilnprux'
/** For each declaration builtin, the flags that it accepts and the flag that it implies. */
export const declarers: ReadonlyMap<string, readonly [letters: string, implied: string]> = new Map([
  ['declare', [ofDeclare, '']],
  ['typeset', [ofDeclare, '']],
  ['local', [ofDeclare, '']],
  ['export', ['fnpaA', 'x']],
  ['readonly', ['aAp', 'r']]
])

export async function declare(shell: Interpreter, builtin: string, args: readonly Declared[]): Promise<number> {
  const [letters = '', implied = ''] = declarers.get(builtin) ?? []
  const first = args.findIndex(arg => typeof arg !== 'string' || !/^[-+]./.test(arg))
  const options = (first < 0 ? args : args.slice(0, first)).filter(arg => arg !== '--') as string[]
  const operands = first < 0 ? [] : args.slice(first)
  const given = (sign: string): string => options.flatMap(option => (option.startsWith(sign) ? [option.slice(1)] : [])).join('')
  let [on, off] = [implied + given('-'), given('+')]
  const known = shell.dialect === 'bash' ? letters : builtin === 'local' ? '' : 'np'
  const strange = [...(given('-') + off)].find(letter => !known.includes(letter))
  if (strange !== undefined)
    throw shell.dialect === 'bash' ? unsupported(`option -${strange}`) : new Failure(`illegal option -${strange}`, 2)
  if (builtin === 'export' && on.includes('n')) [on, off] = [on.replace(/[nx]/g, ''), 'x']
  if (builtin === 'local' && shell.calls === 0) throw new Failure('can only be used in a function')
  if (/[fF]/.test(on)) return declareFunctions(shell, operands.map(String), on, off)
  if (operands.length === 0 || (on.includes('p') && implied === '')) return list(shell, builtin, on.replace('p', ''), operands.map(String))
  const where = implied !== '' ? 'found' : on.includes('g') ? 'global' : 'function'
  let code = 0
  for (const operand of operands) {
    try {
      declareOne(shell, operand, where, on.replace(/[gp]/g, ''), off)
    } catch (error) {
      if (!(error instanceof ScriptError) || shell.dialect === 'ash') throw error
      code = await shell.reportError(error)
    }
  }
  return code
}

function declareOne(shell: Interpreter, operand: Declared, where: 'found' | 'global' | 'function', on: string, off: string): void {
  const expanded = typeof operand === 'string' ? parsed(operand) : operand
  const name = expanded?.name ?? String(operand)
  if (!isName(name)) throw new ScriptError(`${name}: not a valid identifier`)
  const variable = shell.variables.declare(where === 'found' ? shell.variables.target(name) : name, where)
  const mark = (letters: string): void => {
    variable.flags = [...new Set(variable.flags + letters)].filter(letter => letter === 'r' || !off.includes(letter)).join('')
  }
  mark(on.replace('r', ''))
  if (on.includes('n') && typeof expanded?.value === 'string') shell.variables.put(variable, '0', expanded.value)
  else if (expanded !== undefined) assign(shell, expanded)
  mark(on)
}

/** Parses an assignment that results from an expansion, as in `export "$name=$value"`. */
function parsed(text: string): Expanded | undefined {
  const [, name, subscript, plus, value = ''] = /^([A-Za-z_]\w*)(?:\[([^\]]*)\])?(\+?)=(.*)$/s.exec(text) ?? []
  return name === undefined ? undefined : { name, subscript, appends: plus === '+', value }
}

async function declareFunctions(shell: Interpreter, names: readonly string[], on: string, off: string): Promise<number> {
  let code = 0
  for (const name of names.length > 0 ? names : [...shell.functions.keys()].sort()) {
    const definition = shell.functions.get(name)
    if (definition === undefined) {
      if (on.includes('x')) throw new Failure(`${name}: not a function`)
      code = 1
    } else if ((on + off).includes('x')) shell.functions.set(name, { ...definition, isExported: on.includes('x') })
    else if (on.includes('F')) await shell.process.print(`${names.length > 0 ? '' : 'declare -f '}${name}\n`)
    else await shell.process.print(`${name} () \n${definition.source}\n`)
  }
  return code
}

async function list(shell: Interpreter, builtin: string, flags: string, names: readonly string[]): Promise<number> {
  const { variables } = shell
  const inQuotes = (value: string): string => `"${value.replace(/["\\$`]/g, '\\$&')}"`
  for (const name of names.length > 0 ? names : variables.names().filter(isName).sort()) {
    const variable = variables.own(name)
    if (variable === undefined) throw new Failure(`${name}: not found`)
    if (![...flags].every(flag => variable.flags.includes(flag))) continue
    const value = variable.values.get('0')
    const elements = variables.entries(name).map(([key, one]) => `[${key}]=${inQuotes(one)}`)
    const array = `=(${elements.join(' ')}${variable.flags.includes('A') && elements.length > 0 ? ' ' : ''})`
    const text = /[aA]/.test(variable.flags)
      ? array
      : value === undefined
        ? ''
        : `=${shell.dialect === 'bash' ? inQuotes(value) : quoted(value)}`
    const letters = [...'aAinrxlu'].filter(flag => variable.flags.includes(flag)).join('')
    await shell.process.print(`${shell.dialect === 'bash' ? `declare -${letters || '-'}` : builtin} ${name}${text}\n`)
  }
  return 0
}

/** Returns the variable listing that `set` prints without arguments. */
export function listVariables({ variables, dialect }: Interpreter): string {
  const names = variables.names().filter(name => isName(name) && variables.get(name) !== undefined)
  const shown = (value: string): string => (dialect === 'bash' && /^[\w@%+=:,./-]*$/.test(value) ? value : quoted(value))
  return asLines(names.sort().map(name => `${name}=${shown(variables.get(name) ?? '')}`))
}

export async function unset(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ f v n')
  const { variables } = shell
  for (const operand of options.operands) {
    const { name = operand, index } = placeOf(operand) ?? {}
    const variable = variables.find(name)
    if (options.has('f') || (variable === undefined && shell.dialect === 'bash' && !options.has('v'))) shell.functions.delete(operand)
    else if (variable?.flags.includes('r')) throw new Failure(`${name}: cannot unset: readonly variable`)
    else if (index === undefined || index === '@' || index === '*') variables.unset(options.has('n') ? name : variables.target(name))
    else if (variable !== undefined) variables.put(variable, shell.keyOf(name, index), undefined)
  }
}
