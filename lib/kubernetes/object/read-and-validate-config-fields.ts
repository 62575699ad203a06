// A strict reader for configuration that a user wrote.
//
// The caller requests each field by name and gets either a valid value or the default. Invalid fields, and fields that
// were never requested, are reported with their paths. No field is silently ignored.

import { getOwn, goDurationMs } from '../../runtime/std/index.js'
import { isMap } from './compare-clone-and-validate-metadata.js'

export interface IntegerRange {
  readonly min: number
  readonly max?: number
}

const int32Max = 2 ** 31 - 1

export class ConfigReader {
  readonly path: string
  readonly faults: string[]
  readonly #value: Readonly<Record<string, unknown>>
  readonly #readNames = new Set<string>()

  constructor(value: unknown, path = '', errors: string[] = []) {
    this.path = path
    this.faults = errors
    if (!isMap(value) && value !== undefined && value !== null) this.fault('', 'must be a map')
    this.#value = isMap(value) ? value : {}
  }

  /** Returns a copy with some fields replaced. */
  with(values: Readonly<Record<string, unknown>>): ConfigReader {
    return new ConfigReader({ ...this.#value, ...values }, this.path, this.faults)
  }

  fault(name: string, message: string): void {
    this.faults.push(`${this.at(name) || 'it'}: ${message}`)
  }

  at(name: string): string {
    return name === '' || this.path === '' ? this.path + name : `${this.path}.${name}`
  }

  /** The names of the fields that are present. */
  get names(): readonly string[] {
    return Object.keys(this.#value)
  }

  has(name: string): boolean {
    return this.raw(name) !== undefined
  }

  /** Returns undefined if the field is missing or null. */
  raw(name: string): unknown {
    this.#readNames.add(name)
    return getOwn(this.#value, name) ?? undefined
  }

  whole(name: string, fallback: number, { min, max = int32Max }: IntegerRange): number {
    const value = this.raw(name)
    if (value === undefined) return fallback
    if (Number.isInteger(value) && (value as number) >= min && (value as number) <= max) return value as number
    this.fault(name, `must be a whole number ${max === int32Max ? `of at least ${min}` : `from ${min} to ${max}`}`)
    return fallback
  }

  flag(name: string, fallback: boolean): boolean {
    const value = this.raw(name)
    if (typeof value === 'boolean') return value
    if (value !== undefined) this.fault(name, 'must be true or false')
    return fallback
  }

  /** Returns '' if the field is missing. `choices` lists the allowed values. */
  text(name: string, choices?: readonly string[]): string {
    const value = this.raw(name)
    if (value === undefined) return ''
    if (typeof value !== 'string') this.fault(name, 'must be a string')
    else if (choices !== undefined && !choices.includes(value)) this.fault(name, `must be ${choices.join(' or ')}`)
    else return value
    return ''
  }

  /** Parses a Go duration such as `15s` or `1m30s`. Returns undefined if the field is missing. */
  duration(name: string): number | undefined {
    const text = this.text(name)
    if (text === '') return undefined
    const ms = text.startsWith('-') ? undefined : goDurationMs(text)
    if (ms === undefined) this.fault(name, 'must be a duration, such as 15s')
    return ms
  }

  texts(name: string): string[] {
    const values = this.#list(name)
    if (values.every(value => typeof value === 'string')) return values as string[]
    this.fault(name, 'must be a list of strings')
    return []
  }

  map(name: string): ConfigReader {
    return new ConfigReader(this.raw(name), this.at(name), this.faults)
  }

  maps(name: string): ConfigReader[] {
    return this.#list(name).map((value, index) => new ConfigReader(value, `${this.at(name)}[${index}]`, this.faults))
  }

  /**
   * Accepts only values that match kabuki's fixed behaviour, because files that upstream writes spell out all defaults.
   */
  fixed(name: string, values: readonly unknown[], message: string): void {
    const value = this.raw(name)
    if (value !== undefined && !values.includes(value)) this.fault(name, message)
  }

  /** Call this after reading all known fields. */
  end(message = 'is not known'): void {
    for (const name of this.names) if (!this.#readNames.has(name)) this.fault(name, message)
  }

  /** Like `end`, but the error lists the known fields. */
  endWithChoices(): void {
    this.end(`is not known; there are ${[...this.#readNames].join(', ')}`)
  }

  #list(name: string): unknown[] {
    const value = this.raw(name)
    if (value === undefined) return []
    if (Array.isArray(value)) return value
    this.fault(name, 'must be a list')
    return []
  }
}
