// Formats a failure of a user's system: what led up to it, which invariant was violated, and when.

import { formatFault } from '../../lib/faults/index.js'
import { folded } from '../../lib/runtime/std/index.js'
import { type Failure, type Strike, secondsOf } from '../../lib/user-actors/index.js'
import type { StoryLine } from '../../lib/user-actors/steps/index.js'

export interface Logged {
  readonly atUs: number
  readonly text: string
}

const strikesShownMax = 40
const stepWidth = 66

/** `steps` describes the faults that targeted specific events. */
export function failureLines(
  failure: Failure,
  strikes: readonly Strike[],
  logs: readonly Logged[] = [],
  steps: readonly StoryLine[] = []
): string[] {
  const isBefore = ({ atUs }: { readonly atUs: number }): boolean => atUs <= failure.atUs
  const before = strikes.filter(isBefore)
  const isStruck = before.some(({ deed }) => deed.action !== 'heal') || steps.some(isBefore)
  return [...storyLines(isStruck ? before : [], logs, steps.filter(isBefore)), ...brokenLines(failure, isStruck)]
}

export const brokenLines = ({ atUs, guarantee, excerpt }: Failure, isStruck: boolean): string[] => [
  `violated at ${secondsOf(atUs)}${isStruck ? '' : ', without any fault'}: ${guarantee}`,
  ...excerpt.split('\n').map(line => `    ${line}`)
]

/** Merges the faults, in `kabuki chaos` syntax, with the actors' logs in time order. */
export function storyLines(strikes: readonly Strike[], logs: readonly Logged[], steps: readonly StoryLine[] = []): string[] {
  const left = strikes.length - strikesShownMax
  const faults = strikes
    .slice(-strikesShownMax)
    .map(({ atUs, deed }) => ({ atUs, text: deed.action === 'heal' ? 'all faults end' : `fault: ${formatFault(deed)}` }))
  const aimed = steps.map(({ atUs, text, isFault }) => ({
    atUs,
    text: folded(isFault ? `fault: ${text}` : text, stepWidth).replaceAll('\n', `\n${' '.repeat(13)}`)
  }))
  const lines = [...faults, ...logs, ...aimed]
    .sort((a, b) => a.atUs - b.atUs)
    .map(({ atUs, text }) => `${secondsOf(atUs).padStart(9)}  ${text}`)
  return left > 0 ? [`  (${left} earlier faults omitted)`, ...lines] : lines
}
