// Parses a program's command line, like getopt_long(3).
//
// An option that the program has not declared terminates it with an error that names the option.

import { Failure, unsupported } from './failures.js'

export class Options {
  readonly operands: string[] = []
  /** The parsed options in command-line order. Each is recorded under its first declared name. */
  readonly given: (readonly [name: string, value: string])[] = []

  has(...names: readonly string[]): boolean {
    return this.given.some(([name]) => names.includes(name))
  }

  value(name: string): string | undefined {
    return this.values(name).at(-1)
  }

  values(name: string): string[] {
    return this.given.filter(([one]) => one === name).map(([, value]) => value)
  }

  /** Returns the last one given among mutually exclusive options. */
  last(...names: readonly string[]): string | undefined {
    return this.given.findLast(([name]) => names.includes(name))?.[0]
  }

  number(name: string): number | undefined {
    const value = this.value(name)
    if (value !== undefined && !/^(\d+\.?\d*|\.\d+)$/.test(value)) throw new Failure(`invalid number '${value}'`)
    return value === undefined ? undefined : Number(value)
  }

  /** Returns the operands. Throws if there are too few or too many. */
  expect(least: number, most = Number.POSITIVE_INFINITY): [string, ...string[]] {
    if (this.operands.length < least) throw new Failure('missing operand')
    if (this.operands.length > most) throw new Failure(`extra operand '${this.operands[most]}'`)
    return this.operands as [string, ...string[]]
  }
}

/**
 * `declared` lists the options, separated by spaces. Each entry has the option's names joined by `|`, followed by `=`
 * if it requires a value, or `?` if a value may be attached. A leading `+` stops option parsing at the first operand,
 * for programs that run another command.
 */
export function parseOptions(args: readonly string[], declared: string): Options {
  const known = declarationsOf(declared)
  const options = new Options()
  const left = args.toReversed()
  const take = (spelled: string, attached: string | undefined): boolean => {
    const option = known.get(spelled)
    if (option === undefined) throw unsupported(`option ${spelled}`)
    if (option.value === '' && attached !== undefined && spelled.startsWith('--')) throw new Failure(`option ${spelled} takes no value`, 2)
    const value = option.value === '' ? '' : (attached ?? (option.value === '=' ? left.pop() : ''))
    if (value === undefined) throw new Failure(`option ${spelled} requires an argument`, 2)
    options.given.push([option.name, value])
    return option.value !== ''
  }
  for (let arg = left.pop(); arg !== undefined && arg !== '--'; arg = left.pop()) {
    if (!/^-./s.test(arg)) {
      options.operands.push(arg)
      if (declared.startsWith('+')) break
    } else if (arg.startsWith('--')) {
      const at = arg.indexOf('=')
      take(at < 0 ? arg : arg.slice(0, at), at < 0 ? undefined : arg.slice(at + 1))
    } else for (let at = 1; at < arg.length; at++) if (take(`-${arg[at]}`, arg.slice(at + 1) || undefined)) break
  }
  for (const arg of left.reverse()) options.operands.push(arg)
  return options
}

type Declarations = ReadonlyMap<string, { readonly name: string; readonly value: string }>
const declarations = new Map<string, Declarations>()

function declarationsOf(declared: string): Declarations {
  const known = declarations.get(declared) ?? new Map((declared.match(/[^\s+]+/g) ?? []).flatMap(spellingsOf))
  declarations.set(declared, known)
  return known
}

function spellingsOf(word: string) {
  const value = /[=?]$/.exec(word)?.[0] ?? ''
  const names = word.slice(0, word.length - value.length).split('|')
  return names.map(name => [name.length === 1 ? `-${name}` : `--${name}`, { name: names[0] as string, value }] as const)
}

const sizeUnits: Readonly<Record<string, number>> = { '': 1, c: 1, w: 2, b: 512 }

/** Parses a size as coreutils does, such as `10`, `4k`, `1MiB` or `2GB`. */
export function parseSize(text: string): number {
  const [, digits, small, power, decimal] = /^(\d+)(?:([cwb]?)|([kmgt])(?:ib|(b))?)$/i.exec(text) ?? []
  if (digits === undefined) throw new Failure(`invalid number '${text}'`)
  if (power === undefined) return Number(digits) * (sizeUnits[small ?? ''] ?? 1)
  return Number(digits) * (decimal === undefined ? 1024 : 1000) ** ('kmgt'.indexOf(power.toLowerCase()) + 1)
}

const durationsMs: Readonly<Record<string, number>> = { '': 1000, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

export function parseDurationMs(text: string, exitCode = 1): number {
  const [, number, unit = ''] = /^(\d+\.?\d*|\.\d+|infinity|inf)([smhd]?)$/i.exec(text) ?? []
  if (number === undefined) throw new Failure(`invalid number '${text}'`, exitCode)
  return (/^inf/i.test(number) ? Number.POSITIVE_INFINITY : Number(number)) * (durationsMs[unit] ?? 1000)
}
