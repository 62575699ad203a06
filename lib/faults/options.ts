// Parses and formats the options of a fault, from JSON or from a command line.

import { parseDuration } from '../runtime/std/index.js'
import { FaultError } from './fault.js'

export type FaultOption = {
  /** The command-line flag without its leading dashes, such as `one-way`. Files and objects use it in camel case. */
  readonly flag: string
  readonly help: string
  readonly isRequired?: true
} & (
  | { readonly type: 'flag' }
  | {
      readonly type: 'duration' | 'integer' | 'number'
      readonly min: number
      readonly max: number
      readonly default?: number
    }
  /** A fraction greater than 0 and at most 1, written as `0.1` or `10%`. */
  | { readonly type: 'share'; readonly default?: number }
  | { readonly type: 'choice'; readonly choices: readonly string[]; readonly default?: string }
  | { readonly type: 'text' }
  /**
   * An option with a custom parser. `read` accepts text or JSON, and throws a `FaultError` that describes the expected
   * value.
   */
  | {
      readonly type: 'other'
      readonly placeholder: string
      read(value: unknown): unknown
      format?(value: never): string
    }
)

const dayMs = 86_400_000
/** A longer delay would overflow `setTimeout`, which would then fire immediately. */
export const durationMsMax = 24 * dayMs
export const textLengthMax = 256

export const camelCase = (flag: string): string => flag.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase())

export const defaultOf = (option: FaultOption): unknown => ('default' in option ? option.default : undefined)

/** Parses and validates an option's value. Throws a `FaultError` whose message completes the phrase "expected …". */
export function readOption(option: FaultOption, value: unknown): unknown {
  switch (option.type) {
    case 'flag':
      return typeof value === 'boolean' ? value : throwExpected('true or false')
    case 'duration':
      return readDuration(value, option.min, option.max)
    case 'integer':
    case 'number': {
      const number = numberOf(value)
      const isValid =
        number >= option.min && number <= option.max && (option.type === 'number' || Number.isInteger(number))
      return isValid
        ? number
        : throwExpected(`a ${option.type === 'integer' ? 'whole ' : ''}number from ${option.min} to ${option.max}`)
    }
    case 'share': {
      const share =
        typeof value === 'string' && value.endsWith('%') ? numberOf(value.slice(0, -1)) / 100 : numberOf(value)
      return share > 0 && share <= 1 ? share : throwExpected('a fraction above 0 and up to 100%, such as 10% or 0.1')
    }
    case 'choice':
      return option.choices.find(choice => choice === value) ?? throwExpected(`one of ${option.choices.join(', ')}`)
    case 'text':
      return typeof value === 'string' && value !== '' && value.length <= textLengthMax
        ? value
        : throwExpected(`a string of 1 to ${textLengthMax} characters`)
    case 'other':
      return option.read(value)
  }
}

/** Formats an option's value for a command line. */
export function formatOption(option: FaultOption, value: unknown): string {
  if (option.type === 'duration') return formatExactDuration(value as number)
  if (option.type === 'share') return formatPercent(value as number)
  return option.type === 'other' && option.format !== undefined ? option.format(value as never) : String(value)
}

export const formatPercent = (share: number): string => `${Number((share * 100).toPrecision(12))}%`

/** Formats a duration in the largest unit that represents it exactly. */
export function formatExactDuration(ms: number): string {
  const units = [['d', dayMs] as const, ['h', 3_600_000] as const, ['m', 60_000] as const, ['s', 1_000] as const]
  const [unit, size] = units.find(([, size]) => ms !== 0 && ms % size === 0) ?? ['ms', 1]
  return `${ms / size}${unit}`
}

export function throwExpected(expectation: string): never {
  throw new FaultError(expectation)
}

const numberOf = (value: unknown): number =>
  typeof value === 'number'
    ? value
    : typeof value === 'string' && /^-?(\d+\.?\d*|\.\d+)$/.test(value)
      ? Number(value)
      : Number.NaN

function readDuration(value: unknown, minMs: number, maxMs: number): number {
  const parseSigned = (text: string): number =>
    (text.startsWith('-') ? -1 : 1) * (parseDuration(text.replace(/^-/, '')) ?? Number.NaN)
  const ms = typeof value === 'string' ? parseSigned(value) : numberOf(value)
  if (Number.isNaN(ms) || (ms < 0 && minMs >= 0)) throwExpected('a duration such as 500ms, 30s, 5m or 1h30m')
  const formatLimit = (limitMs: number): string =>
    formatExactDuration(limitMs)
      .replace(/^(-?1)d$/, '$1 day')
      .replace(/d$/, ' days')
  if (ms > maxMs) throwExpected(`at most ${formatLimit(maxMs)}`)
  return ms < minMs ? throwExpected(`at least ${formatLimit(minMs)}`) : ms
}
