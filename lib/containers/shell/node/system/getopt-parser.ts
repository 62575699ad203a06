// Parses a program's command line, like getopt_long(3).
//
// An option that the program has not declared terminates it with an error that names the option.

import { ProgramError, unsupported } from './errors.js'

export class ParsedOptions {
  readonly operands: string[] = []
  /** The parsed options in command-line order. Each is recorded under its first declared name. */
  readonly entries: (readonly [name: string, value: string])[] = []

  has(...names: readonly string[]): boolean {
    return this.entries.some(([name]) => names.includes(name))
  }

  value(name: string): string | undefined {
    return this.values(name).at(-1)
  }

  values(name: string): string[] {
    return this.entries.filter(([candidate]) => candidate === name).map(([, value]) => value)
  }

  /** Returns the last one given among mutually exclusive options. */
  last(...names: readonly string[]): string | undefined {
    return this.entries.findLast(([name]) => names.includes(name))?.[0]
  }

  number(name: string): number | undefined {
    const value = this.value(name)
    if (value !== undefined && !/^(\d+\.?\d*|\.\d+)$/.test(value)) throw new ProgramError(`invalid number '${value}'`)
    return value === undefined ? undefined : Number(value)
  }

  /** Returns the operands. Throws if there are too few or too many. */
  expectOperands(min: number, max = Number.POSITIVE_INFINITY): [string, ...string[]] {
    if (this.operands.length < min) throw new ProgramError('missing operand')
    if (this.operands.length > max) throw new ProgramError(`extra operand '${this.operands[max]}'`)
    return this.operands as [string, ...string[]]
  }
}

/**
 * `spec` lists the options, separated by spaces. Each entry has the option's names joined by `|`, followed by `=` if it
 * requires a value, or `?` if a value may be attached. A leading `+` stops option parsing at the first operand, for
 * programs that run another command.
 */
export function parseOptions(args: readonly string[], spec: string): ParsedOptions {
  const definitions = declarationsOf(spec)
  const options = new ParsedOptions()
  const remaining = args.toReversed()
  const addOption = (flag: string, attached: string | undefined): boolean => {
    const option = definitions.get(flag)
    if (option === undefined) throw unsupported(`option ${flag}`)
    if (option.value === '' && attached !== undefined && flag.startsWith('--'))
      throw new ProgramError(`option ${flag} takes no value`, 2)
    const value = option.value === '' ? '' : (attached ?? (option.value === '=' ? remaining.pop() : ''))
    if (value === undefined) throw new ProgramError(`option ${flag} requires an argument`, 2)
    options.entries.push([option.name, value])
    return option.value !== ''
  }
  for (let arg = remaining.pop(); arg !== undefined && arg !== '--'; arg = remaining.pop()) {
    if (!/^-./s.test(arg)) {
      options.operands.push(arg)
      if (spec.startsWith('+')) break
    } else if (arg.startsWith('--')) {
      const at = arg.indexOf('=')
      addOption(at < 0 ? arg : arg.slice(0, at), at < 0 ? undefined : arg.slice(at + 1))
    } else for (let at = 1; at < arg.length; at++) if (addOption(`-${arg[at]}`, arg.slice(at + 1) || undefined)) break
  }
  for (const arg of remaining.reverse()) options.operands.push(arg)
  return options
}

type Declarations = ReadonlyMap<string, { readonly name: string; readonly value: string }>
const declarations = new Map<string, Declarations>()

function declarationsOf(spec: string): Declarations {
  return declarations.getOrInsertComputed(spec, () => new Map((spec.match(/[^\s+]+/g) ?? []).flatMap(spellingsOf)))
}

function spellingsOf(word: string) {
  const value = /[=?]$/.exec(word)?.[0] ?? ''
  const names = word.slice(0, word.length - value.length).split('|')
  return names.map(name => [name.length === 1 ? `-${name}` : `--${name}`, { name: names[0] as string, value }] as const)
}

const sizeUnits: Readonly<Record<string, number>> = { '': 1, c: 1, w: 2, b: 512 }

/** Parses a size as coreutils does, such as `10`, `4k`, `1MiB` or `2GB`. */
export function parseSize(text: string): number {
  const [, digits, unit, power, decimal] = /^(\d+)(?:([cwb]?)|([kmgt])(?:ib|(b))?)$/i.exec(text) ?? []
  if (digits === undefined) throw new ProgramError(`invalid number '${text}'`)
  if (power === undefined) return Number(digits) * (sizeUnits[unit ?? ''] ?? 1)
  return Number(digits) * (decimal === undefined ? 1024 : 1000) ** ('kmgt'.indexOf(power.toLowerCase()) + 1)
}

const durationsMs: Readonly<Record<string, number>> = { '': 1000, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

export function parseDurationMs(text: string, exitCode = 1): number {
  const [, number, unit = ''] = /^(\d+\.?\d*|\.\d+|infinity|inf)([smhd]?)$/i.exec(text) ?? []
  if (number === undefined) throw new ProgramError(`invalid number '${text}'`, exitCode)
  return (/^inf/i.test(number) ? Number.POSITIVE_INFINITY : Number(number)) * (durationsMs[unit] ?? 1000)
}
