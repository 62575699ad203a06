// Arguments: the flags of a command line as Go's programs take them: `--name value`, `--name=value`, `-name=value`. Pure.

export class Arguments {
  readonly #values = new Map<string, string>()
  readonly rest: readonly string[]
  /** The first flag that is none of `known`. */
  readonly unknown: string | undefined

  /** `known`: names of flags; those of `switches` need no value. `short`: letters that stand for a name. */
  constructor(args: readonly string[], known: string, switches = '', short: Readonly<Record<string, string>> = {}) {
    const names = new Set(`${known} ${switches}`.split(' '))
    const bare = new Set(switches.split(' '))
    const rest: string[] = []
    for (let i = 0; i < args.length; i++) {
      const arg = args[i] as string
      const [, given, value] = /^--?([A-Za-z][\w-]*)(?:=(.*))?$/s.exec(arg) ?? []
      if (arg === '--' || given === undefined) {
        rest.push(...(arg === '--' ? args.slice(i + 1) : [arg]))
        if (arg === '--') break
        continue
      }
      const name = short[given] ?? given
      if (!names.has(name)) this.unknown ??= arg
      this.#values.set(name, value ?? (bare.has(name) ? 'true' : (args[++i] ?? '')))
    }
    this.rest = rest
  }

  text(name: string, fallback = ''): string {
    return this.#values.get(name) ?? fallback
  }

  number(name: string, fallback: number): number {
    const value = this.#values.get(name)
    return value === undefined ? fallback : Number(value)
  }

  is(name: string): boolean {
    return this.#values.get(name) === 'true'
  }
}

const units: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 }

/** `1m30s` in milliseconds, as Go reads durations; undefined: it is none. */
export function durationMs(text: string): number | undefined {
  if (text === '0') return 0
  if (!/^(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+$/.test(text)) return undefined
  let sum = 0
  for (const [, number, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g))
    sum += Number(number) * (units[unit as string] as number)
  return sum
}
