// Given: what a command line says of kube-apiserver's flags, each read as what it is to be. A value that is none throws an Error that names the flag.

import { parseDuration } from '../../lib/runtime/std/index.js'

export class Given {
  readonly #values: Readonly<Record<string, readonly string[]>>

  /** By flag, without `--`, all values that it was given; a switch has `true` or `false`. */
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
    throw new Error(`--${name}: ${JSON.stringify(text)} is none of ${choices.join(', ')}`)
  }

  isOn(name: string): boolean {
    return this.choice(name, ['true', 'false']) === 'true'
  }

  count(name: string, fallback: number, [least, most]: readonly [number, number]): number {
    const text = this.text(name)
    if (text === undefined) return fallback
    if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text)
    throw new Error(`--${name}: ${JSON.stringify(text)} is no whole number from ${least} to ${most}`)
  }

  durationMs(name: string, fallbackMs: number): number {
    const text = this.text(name)
    const ms = text === undefined ? fallbackMs : parseDuration(text)
    if (ms === undefined) throw new Error(`--${name}: ${JSON.stringify(text)} is no duration such as 500ms, 30s or 5m`)
    return ms
  }

  /** With commas between, or given several times. */
  list(name: string): readonly string[] {
    return (this.#values[name] ?? []).flatMap(value => value.split(',')).filter(value => value !== '')
  }
}
