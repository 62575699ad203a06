// Implements set, shopt, umask and ulimit. An unimplemented option is rejected if it would change the meaning of a
// script.

import { applyMode } from '../programs/files/permissions.js'
import { joinLines } from '../system/byte-strings.js'
import { ProgramError, unsupported } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import { listVariables } from './declaration-builtins.js'
import type { Interpreter } from './interpreter.js'
import { optionLetters } from './special-parameters.js'

const setOptionNames = [
  ...Object.values(optionLetters),
  'pipefail',
  'posix',
  'history',
  'histexpand',
  'emacs',
  'vi'
].sort()
const bashOnlyOptions = ['functrace', 'hashall', 'posix', 'history', 'histexpand', 'emacs']
// `extglob` is accepted because many scripts set it at the top. The parser rejects any pattern that actually needs it.
const shoptNames =
  'checkwinsize dotglob expand_aliases extglob failglob histappend inherit_errexit nocaseglob nocasematch nullglob'.split(
    ' '
  )

export async function set(shell: Interpreter, args: readonly string[]): Promise<void> {
  if (args.length === 0) return shell.process.print(listVariables(shell))
  if (args.length === 1 && (args[0] === '-o' || args[0] === '+o')) {
    const formatLine = (name: string, isOn: boolean): string =>
      args[0] === '-o' ? `${name.padEnd(15)}\t${isOn ? 'on' : 'off'}` : `set ${isOn ? '-' : '+'}o ${name}`
    return shell.process.print(
      joinLines(
        setOptionNames
          .filter(name => supportsOption(shell, name))
          .map(name => formatLine(name, shell.options.has(name)))
      )
    )
  }
  const { operands, hasDoubleDash } = applyOptions(shell, args)
  if (operands.length === 0 && !hasDoubleDash) return
  shell.process.chargeMemory(operands.join('').length - shell.args.join('').length)
  shell.args = operands
}

const supportsOption = ({ dialect }: Interpreter, name: string): boolean =>
  setOptionNames.includes(name) && (dialect === 'bash' || !bashOnlyOptions.includes(name))

/**
 * Applies the options at the start of `args`. Letters that are listed in `callerFlags` are returned to the caller
 * instead of being applied.
 */
export function applyOptions(
  shell: Interpreter,
  args: readonly string[],
  callerFlags = ''
): { operands: string[]; letters: string; hasDoubleDash: boolean } {
  const remaining = [...args]
  let letters = ''
  while (/^[-+]/.test(remaining[0] ?? '')) {
    const [sign, ...flags] = remaining.shift() as string
    if (flags.length === 0 || flags.join('') === '-')
      return { operands: remaining, letters, hasDoubleDash: flags.length > 0 }
    if (flags[0] === '-') throw unsupported(`option -${flags.join('')}`)
    for (const letter of flags) {
      const name = letter === 'o' ? remaining.shift() : optionLetters[letter]
      if (callerFlags.includes(letter)) letters += letter
      else if (name === undefined || !supportsOption(shell, name))
        throw unsupported(`option ${sign}${letter}${letter === 'o' ? ` ${name ?? ''}` : ''}`)
      else if (sign === '-') shell.options.add(name)
      else shell.options.delete(name)
    }
  }
  return { operands: remaining, letters, hasDoubleDash: false }
}

export async function shopt(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, 's u q p o')
  const supported = options.has('o') ? setOptionNames : shoptNames
  const names = options.operands.length > 0 ? options.operands : supported
  const unknownName = names.find(name => !supported.includes(name))
  if (unknownName !== undefined) throw unsupported(`the option ${unknownName}`)
  if (options.has('s', 'u')) {
    for (const name of options.operands) shell.options[options.has('s') ? 'add' : 'delete'](name)
    return 0
  }
  const formatLine = (name: string, isOn: boolean): string => {
    if (!options.has('p')) return `${name.padEnd(15)}\t${isOn ? 'on' : 'off'}`
    return options.has('o') ? `set ${isOn ? '-' : '+'}o ${name}` : `shopt -${isOn ? 's' : 'u'} ${name}`
  }
  if (!options.has('q'))
    await shell.process.print(joinLines(names.map(name => formatLine(name, shell.options.has(name)))))
  return options.operands.every(name => shell.options.has(name)) ? 0 : 1
}

export async function umask({ process }: Interpreter, args: readonly string[]): Promise<void> {
  const [mask] = parseOptions(args, '').operands
  if (mask === undefined) return process.print(`${process.umask.toString(8).padStart(4, '0')}\n`)
  process.umask =
    (/^[0-7]+$/.test(mask) ? Number.parseInt(mask, 8) : ~applyMode(mask, ~process.umask & 0o777, true, 0)) & 0o777
}

const limitNames: Readonly<Record<string, string>> = {
  c: 'core file size',
  f: 'file size',
  l: 'max locked memory',
  n: 'open files',
  s: 'stack size',
  u: 'max user processes',
  v: 'virtual memory'
}
const defaultLimits: Readonly<Record<string, string>> = { n: '1048576', s: '8192' }

/** Limits are stored, reported and inherited by children, but they are not enforced. */
export async function ulimit({ process }: Interpreter, args: readonly string[]): Promise<void> {
  const letters = Object.keys(limitNames)
  const options = parseOptions(args, `S H a ${letters.join(' ')}`)
  const limitOf = (letter: string): string => process.limits[letter] ?? defaultLimits[letter] ?? 'unlimited'
  if (options.has('a'))
    return process.print(
      joinLines(letters.map(flag => `${`${limitNames[flag]} (-${flag})`.padEnd(32)} ${limitOf(flag)}`))
    )
  const letter = options.last(...letters) ?? 'f'
  const [value] = options.expectOperands(0, 1) as readonly string[]
  if (value === undefined) return process.print(`${limitOf(letter)}\n`)
  if (!/^(\d+|unlimited|soft|hard)$/.test(value)) throw new ProgramError(`${value}: invalid number`)
  if (letter === 'f' && /\d/.test(value)) throw unsupported('a limit on the size of files')
  if (value !== 'soft' && value !== 'hard') process.limits = { ...process.limits, [letter]: value }
}
