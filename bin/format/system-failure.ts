// Formats a failure of a user's system: what led up to it, which invariant was violated, and when.

import { formatFault } from '../../lib/faults/index.js'
import { type Failure, type Strike, secondsOf } from '../../lib/system/index.js'

export interface Logged {
  readonly atUs: number
  readonly text: string
}

const strikesShownMax = 40

export function failureLines(failure: Failure, strikes: readonly Strike[], logs: readonly Logged[] = []): string[] {
  const before = strikes.filter(strike => strike.atUs <= failure.atUs)
  const isStruck = before.some(({ deed }) => deed.action !== 'heal')
  return [...storyLines(isStruck ? before : [], logs), ...brokenLines(failure, isStruck)]
}

export const brokenLines = ({ atUs, guarantee, excerpt }: Failure, isStruck: boolean): string[] => [
  `violated at ${secondsOf(atUs)}${isStruck ? '' : ', without any fault'}: ${guarantee}`,
  ...excerpt.split('\n').map(line => `    ${line}`)
]

/** Merges the faults, in `kabuki chaos` syntax, with the actors' logs in time order. */
export function storyLines(strikes: readonly Strike[], logs: readonly Logged[]): string[] {
  const left = strikes.length - strikesShownMax
  const faults = strikes
    .slice(-strikesShownMax)
    .map(({ atUs, deed }) => ({ atUs, text: deed.action === 'heal' ? 'all faults end' : `fault: ${formatFault(deed)}` }))
  const lines = [...faults, ...logs].sort((a, b) => a.atUs - b.atUs).map(({ atUs, text }) => `${secondsOf(atUs).padStart(9)}  ${text}`)
  return left > 0 ? [`  (${left} earlier faults omitted)`, ...lines] : lines
}
