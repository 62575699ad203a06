// Arguments: the flags of a command line as Go's programs take them: `--name value`, `--name=value`, `-name=value`. Pure.

import { getOwn, goDurationMs } from '../../runtime/std/index.js'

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
      const name = getOwn(short, given) ?? given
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

/** `1m30s` in milliseconds; undefined if it is no duration, or a negative one, for which no program here has a use. */
export const durationMs = (text: string): number | undefined => (text.startsWith('-') ? undefined : goDurationMs(text))
