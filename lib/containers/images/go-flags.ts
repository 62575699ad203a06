// Parses command-line flags in the forms that Go programs accept, which are `--name value`, `--name=value` and
// `-name=value`.

import { getOwn, goDurationMs } from '../../runtime/std/index.js'

export class GoFlags {
  readonly #values = new Map<string, string>()
  readonly rest: readonly string[]
  /** The first flag that was not recognized. */
  readonly unknown: string | undefined

  /**
   * `known` and `switches` are space-separated flag names, and switches take no value. `short` maps single letters to
   * flag names.
   */
  constructor(args: readonly string[], known: string, switches = '', short: Readonly<Record<string, string>> = {}) {
    const names = new Set(`${known} ${switches}`.split(' '))
    const booleanFlags = new Set(switches.split(' '))
    const rest: string[] = []
    for (let i = 0; i < args.length; i++) {
      const arg = args[i] as string
      const [, flag, value] = /^--?([A-Za-z][\w-]*)(?:=(.*))?$/s.exec(arg) ?? []
      if (arg === '--' || flag === undefined) {
        rest.push(...(arg === '--' ? args.slice(i + 1) : [arg]))
        if (arg === '--') break
        continue
      }
      const name = getOwn(short, flag) ?? flag
      if (!names.has(name)) this.unknown ??= arg
      this.#values.set(name, value ?? (booleanFlags.has(name) ? 'true' : (args[++i] ?? '')))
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

/**
 * Parses a Go duration such as `1m30s`. Returns undefined if it is invalid or negative, since no stand-in needs
 * negative durations.
 */
export const durationMs = (text: string): number | undefined => (text.startsWith('-') ? undefined : goDurationMs(text))
