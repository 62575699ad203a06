// Implements set, shopt, umask and ulimit. An unimplemented option is rejected if it would change the meaning of a script.

import { applyMode } from '../programs/files/modes.js'
import { asLines } from '../system/bytes.js'
import { Failure, unsupported } from '../system/failures.js'
import { parseOptions } from '../system/options.js'
import { optionLetters } from './computed-values.js'
import { listVariables } from './declarations.js'
import type { Interpreter } from './interpreter.js'

const setNames = [...Object.values(optionLetters), 'pipefail', 'posix', 'history', 'histexpand', 'emacs', 'vi'].sort()
const ofBashAlone = ['functrace', 'hashall', 'posix', 'history', 'histexpand', 'emacs']
// `extglob` is accepted because many scripts set it at the top. The parser rejects any pattern that actually needs it.
const shoptNames = 'checkwinsize dotglob expand_aliases extglob failglob histappend inherit_errexit nocaseglob nocasematch nullglob'.split(
  ' '
)

export async function set(shell: Interpreter, args: readonly string[]): Promise<void> {
  if (args.length === 0) return shell.process.print(listVariables(shell))
  if (args.length === 1 && (args[0] === '-o' || args[0] === '+o')) {
    const line = (name: string, isOn: boolean): string =>
      args[0] === '-o' ? `${name.padEnd(15)}\t${isOn ? 'on' : 'off'}` : `set ${isOn ? '-' : '+'}o ${name}`
    return shell.process.print(asLines(setNames.filter(name => has(shell, name)).map(name => line(name, shell.options.has(name)))))
  }
  const { operands, isEnded } = applyOptions(shell, args)
  if (operands.length === 0 && !isEnded) return
  shell.process.charge(operands.join('').length - shell.args.join('').length)
  shell.args = operands
}

const has = ({ dialect }: Interpreter, name: string): boolean =>
  setNames.includes(name) && (dialect === 'bash' || !ofBashAlone.includes(name))

/** Applies the options at the start of `args`. Letters that are listed in `own` are returned to the caller instead of being applied. */
export function applyOptions(
  shell: Interpreter,
  args: readonly string[],
  own = ''
): { operands: string[]; letters: string; isEnded: boolean } {
  const left = [...args]
  let letters = ''
  while (/^[-+]/.test(left[0] ?? '')) {
    const [sign, ...given] = left.shift() as string
    if (given.length === 0 || given.join('') === '-') return { operands: left, letters, isEnded: given.length > 0 }
    if (given[0] === '-') throw unsupported(`option -${given.join('')}`)
    for (const letter of given) {
      const name = letter === 'o' ? left.shift() : optionLetters[letter]
      if (own.includes(letter)) letters += letter
      else if (name === undefined || !has(shell, name))
        throw unsupported(`option ${sign}${letter}${letter === 'o' ? ` ${name ?? ''}` : ''}`)
      else if (sign === '-') shell.options.add(name)
      else shell.options.delete(name)
    }
  }
  return { operands: left, letters, isEnded: false }
}

export async function shopt(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, 's u q p o')
  const known = options.has('o') ? setNames : shoptNames
  const names = options.operands.length > 0 ? options.operands : known
  const strange = names.find(name => !known.includes(name))
  if (strange !== undefined) throw unsupported(`the option ${strange}`)
  if (options.has('s', 'u')) {
    for (const name of options.operands) shell.options[options.has('s') ? 'add' : 'delete'](name)
    return 0
  }
  const line = (name: string, isOn: boolean): string => {
    if (!options.has('p')) return `${name.padEnd(15)}\t${isOn ? 'on' : 'off'}`
    return options.has('o') ? `set ${isOn ? '-' : '+'}o ${name}` : `shopt -${isOn ? 's' : 'u'} ${name}`
  }
  if (!options.has('q')) await shell.process.print(asLines(names.map(name => line(name, shell.options.has(name)))))
  return options.operands.every(name => shell.options.has(name)) ? 0 : 1
}

export async function umask({ process }: Interpreter, args: readonly string[]): Promise<void> {
  const [mask] = parseOptions(args, '').operands
  if (mask === undefined) return process.print(`${process.umask.toString(8).padStart(4, '0')}\n`)
  process.umask = (/^[0-7]+$/.test(mask) ? Number.parseInt(mask, 8) : ~applyMode(mask, ~process.umask & 0o777, true, 0)) & 0o777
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
const limitsAtFirst: Readonly<Record<string, string>> = { n: '1048576', s: '8192' }

/** Limits are stored, reported and inherited by children, but they are not enforced. */
export async function ulimit({ process }: Interpreter, args: readonly string[]): Promise<void> {
  const letters = Object.keys(limitNames)
  const options = parseOptions(args, `S H a ${letters.join(' ')}`)
  const limitOf = (letter: string): string => process.limits[letter] ?? limitsAtFirst[letter] ?? 'unlimited'
  if (options.has('a')) return process.print(asLines(letters.map(one => `${`${limitNames[one]} (-${one})`.padEnd(32)} ${limitOf(one)}`)))
  const letter = options.last(...letters) ?? 'f'
  const [value] = options.expect(0, 1) as readonly string[]
  if (value === undefined) return process.print(`${limitOf(letter)}\n`)
  if (!/^(\d+|unlimited|soft|hard)$/.test(value)) throw new Failure(`${value}: invalid number`)
  if (letter === 'f' && /\d/.test(value)) throw unsupported('a limit on the size of files')
  if (value !== 'soft' && value !== 'hard') process.limits = { ...process.limits, [letter]: value }
}
