// System failure: how a run of a user's system failed, in a few lines: what happened before, what broke, and when.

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
  `broken at ${secondsOf(atUs)}${isStruck ? '' : ', without any fault'}: ${guarantee}`,
  ...excerpt.split('\n').map(line => `    ${line}`)
]

/** Faults, in the words of `kabuki chaos`, and what actors logged, in the order of time. */
export function storyLines(strikes: readonly Strike[], logs: readonly Logged[]): string[] {
  const left = strikes.length - strikesShownMax
  const faults = strikes
    .slice(-strikesShownMax)
    .map(({ atUs, deed }) => ({ atUs, text: deed.action === 'heal' ? 'all faults end' : `fault: ${formatFault(deed)}` }))
  const lines = [...faults, ...logs].sort((a, b) => a.atUs - b.atUs).map(({ atUs, text }) => `${secondsOf(atUs).padStart(9)}  ${text}`)
  return left > 0 ? [`  (${left} faults before)`, ...lines] : lines
}
