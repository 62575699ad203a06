// The builtins that create, list and remove variables and set their attributes: declare, local, export, readonly and
// unset.

import { joinLines, shellQuote } from '../system/byte-strings.js'
import { ProgramError, unsupported } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import { parseVariableRef } from './arithmetic.js'
import { assign, type DeclarationArg, type ExpandedAssignment } from './assignments.js'
import { ScriptError } from './control-flow-exceptions.js'
import type { Interpreter } from './interpreter.js'
import { isIdentifier } from './syntax-tree.js'

const declareFlags = 'aAfFgilnprux'
/** For each declaration builtin, the flags that it accepts and the flag that it implies. */
export const declarationBuiltins: ReadonlyMap<string, readonly [letters: string, implied: string]> = new Map([
  ['declare', [declareFlags, '']],
  ['typeset', [declareFlags, '']],
  ['local', [declareFlags, '']],
  ['export', ['fnpaA', 'x']],
  ['readonly', ['aAp', 'r']]
])

export async function declare(shell: Interpreter, builtin: string, args: readonly DeclarationArg[]): Promise<number> {
  const [letters = '', implied = ''] = declarationBuiltins.get(builtin) ?? []
  const first = args.findIndex(arg => typeof arg !== 'string' || !/^[-+]./.test(arg))
  const options = (first < 0 ? args : args.slice(0, first)).filter(arg => arg !== '--') as string[]
  const operands = first < 0 ? [] : args.slice(first)
  const flagsWithSign = (sign: string): string =>
    options.flatMap(option => (option.startsWith(sign) ? [option.slice(1)] : [])).join('')
  let [flagsToSet, flagsToClear] = [implied + flagsWithSign('-'), flagsWithSign('+')]
  const allowedFlags = shell.dialect === 'bash' ? letters : builtin === 'local' ? '' : 'np'
  const unknownFlag = [...(flagsWithSign('-') + flagsToClear)].find(letter => !allowedFlags.includes(letter))
  if (unknownFlag !== undefined)
    throw shell.dialect === 'bash'
      ? unsupported(`option -${unknownFlag}`)
      : new ProgramError(`illegal option -${unknownFlag}`, 2)
  if (builtin === 'export' && flagsToSet.includes('n'))
    [flagsToSet, flagsToClear] = [flagsToSet.replace(/[nx]/g, ''), 'x']
  if (builtin === 'local' && shell.callDepth === 0) throw new ProgramError('can only be used in a function')
  if (/[fF]/.test(flagsToSet)) return declareFunctions(shell, operands.map(String), flagsToSet, flagsToClear)
  if (operands.length === 0 || (flagsToSet.includes('p') && implied === ''))
    return printDeclarations(shell, builtin, flagsToSet.replace('p', ''), operands.map(String))
  const scope = implied !== '' ? 'found' : flagsToSet.includes('g') ? 'global' : 'function'
  let code = 0
  for (const operand of operands) {
    try {
      declareOne(shell, operand, scope, flagsToSet.replace(/[gp]/g, ''), flagsToClear)
    } catch (error) {
      if (!(error instanceof ScriptError) || shell.dialect === 'ash') throw error
      code = await shell.reportError(error)
    }
  }
  return code
}

function declareOne(
  shell: Interpreter,
  operand: DeclarationArg,
  scope: 'found' | 'global' | 'function',
  flagsToSet: string,
  flagsToClear: string
): void {
  const expanded = typeof operand === 'string' ? parseAssignment(operand) : operand
  const name = expanded?.name ?? String(operand)
  if (!isIdentifier(name)) throw new ScriptError(`${name}: not a valid identifier`)
  const variable = shell.variables.declare(scope === 'found' ? shell.variables.resolveNameref(name) : name, scope)
  const applyFlags = (letters: string): void => {
    variable.flags = [...new Set(variable.flags + letters)]
      .filter(letter => letter === 'r' || !flagsToClear.includes(letter))
      .join('')
  }
  applyFlags(flagsToSet.replace('r', ''))
  if (flagsToSet.includes('n') && typeof expanded?.value === 'string')
    shell.variables.put(variable, '0', expanded.value)
  else if (expanded !== undefined) assign(shell, expanded)
  applyFlags(flagsToSet)
}

/** Parses an assignment that results from an expansion, as in `export "$name=$value"`. */
function parseAssignment(text: string): ExpandedAssignment | undefined {
  const [, name, subscript, plus, value = ''] = /^([A-Za-z_]\w*)(?:\[([^\]]*)\])?(\+?)=(.*)$/s.exec(text) ?? []
  return name === undefined ? undefined : { name, subscript, appends: plus === '+', value }
}

async function declareFunctions(
  shell: Interpreter,
  names: readonly string[],
  flagsToSet: string,
  flagsToClear: string
): Promise<number> {
  let code = 0
  for (const name of names.length > 0 ? names : [...shell.functions.keys()].sort()) {
    const definition = shell.functions.get(name)
    if (definition === undefined) {
      if (flagsToSet.includes('x')) throw new ProgramError(`${name}: not a function`)
      code = 1
    } else if ((flagsToSet + flagsToClear).includes('x'))
      shell.functions.set(name, { ...definition, isExported: flagsToSet.includes('x') })
    else if (flagsToSet.includes('F')) await shell.process.print(`${names.length > 0 ? '' : 'declare -f '}${name}\n`)
    else await shell.process.print(`${name} () \n${definition.source}\n`)
  }
  return code
}

async function printDeclarations(
  shell: Interpreter,
  builtin: string,
  flags: string,
  names: readonly string[]
): Promise<number> {
  const { variables } = shell
  const doubleQuote = (value: string): string => `"${value.replace(/["\\$`]/g, '\\$&')}"`
  for (const name of names.length > 0 ? names : variables.names().filter(isIdentifier).sort()) {
    const variable = variables.findDirect(name)
    if (variable === undefined) throw new ProgramError(`${name}: not found`)
    if (![...flags].every(flag => variable.flags.includes(flag))) continue
    const value = variable.values.get('0')
    const elements = variables.entries(name).map(([key, element]) => `[${key}]=${doubleQuote(element)}`)
    const array = `=(${elements.join(' ')}${variable.flags.includes('A') && elements.length > 0 ? ' ' : ''})`
    const text = /[aA]/.test(variable.flags)
      ? array
      : value === undefined
        ? ''
        : `=${shell.dialect === 'bash' ? doubleQuote(value) : shellQuote(value)}`
    const letters = [...'aAinrxlu'].filter(flag => variable.flags.includes(flag)).join('')
    await shell.process.print(`${shell.dialect === 'bash' ? `declare -${letters || '-'}` : builtin} ${name}${text}\n`)
  }
  return 0
}

/** Returns the variable listing that `set` prints without arguments. */
export function listVariables({ variables, dialect }: Interpreter): string {
  const names = variables.names().filter(name => isIdentifier(name) && variables.get(name) !== undefined)
  const formatValue = (value: string): string =>
    dialect === 'bash' && /^[\w@%+=:,./-]*$/.test(value) ? value : shellQuote(value)
  return joinLines(names.sort().map(name => `${name}=${formatValue(variables.get(name) ?? '')}`))
}

export async function unset(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ f v n')
  const { variables } = shell
  for (const operand of options.operands) {
    const { name = operand, index } = parseVariableRef(operand) ?? {}
    const variable = variables.find(name)
    if (options.has('f') || (variable === undefined && shell.dialect === 'bash' && !options.has('v')))
      shell.functions.delete(operand)
    else if (variable?.flags.includes('r')) throw new ProgramError(`${name}: cannot unset: readonly variable`)
    else if (index === undefined || index === '@' || index === '*')
      variables.unset(options.has('n') ? name : variables.resolveNameref(name))
    else if (variable !== undefined) variables.put(variable, shell.keyOf(name, index), undefined)
  }
}
