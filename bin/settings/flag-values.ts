// Reads the values of kube-apiserver's flags by type. An invalid value throws an Error that names the flag.

import { parseDuration } from '../../lib/runtime/std/index.js'

export class FlagValues {
  readonly #values: Readonly<Record<string, readonly string[]>>

  /** Maps each flag, without `--`, to all its values. A switch has `true` or `false`. */
  constructor(values: Readonly<Record<string, readonly string[]>>) {
    this.#values = values
  }

  has(name: string): boolean {
    return this.text(name) !== undefined
  }

  text(name: string): string | undefined {
    return this.#values[name]?.at(-1)
  }

  choice<T extends string>(name: string, choices: readonly T[]): T | undefined {
    const text = this.text(name)
    if (text === undefined || choices.includes(text as T)) return text as T | undefined
    throw new Error(`--${name}: ${JSON.stringify(text)} is not one of ${choices.join(', ')}`)
  }

  isOn(name: string): boolean {
    return this.choice(name, ['true', 'false']) === 'true'
  }

  count(name: string, fallback: number, [min, max]: readonly [number, number]): number {
    const text = this.text(name)
    if (text === undefined) return fallback
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    throw new Error(`--${name}: ${JSON.stringify(text)} is not a whole number from ${min} to ${max}`)
  }

  durationMs(name: string, fallbackMs: number): number {
    const text = this.text(name)
    const ms = text === undefined ? fallbackMs : parseDuration(text)
    if (ms === undefined)
      throw new Error(`--${name}: ${JSON.stringify(text)} is not a duration such as 500ms, 30s or 5m`)
    return ms
  }

  list(name: string): readonly string[] {
    return (this.#values[name] ?? []).flatMap(value => value.split(',')).filter(value => value !== '')
  }
}
