// Formats a failure of a user's system: what led up to it, which invariant was violated, and when.

import { formatFault } from '../../lib/faults/index.js'
import { wrapText } from '../../lib/runtime/std/index.js'
import type { StoryLine } from '../../lib/tools/user-actors/fault-steps/index.js'
import { formatSeconds, type RunFailure, type Strike } from '../../lib/tools/user-actors/index.js'

export interface LogLine {
  readonly atUs: number
  readonly text: string
}

const strikesShownMax = 40
const stepWidth = 66

/** `steps` describes the faults that targeted specific events. */
export function failureLines(
  failure: RunFailure,
  strikes: readonly Strike[],
  logs: readonly LogLine[] = [],
  steps: readonly StoryLine[] = []
): string[] {
  const isBefore = ({ atUs }: { readonly atUs: number }): boolean => atUs <= failure.atUs
  const before = strikes.filter(isBefore)
  const hadFault = before.some(({ deed: fault }) => fault.action !== 'heal') || steps.some(isBefore)
  return [...timelineLines(hadFault ? before : [], logs, steps.filter(isBefore)), ...violationLines(failure, hadFault)]
}

export const violationLines = ({ atUs, guarantee, excerpt }: RunFailure, hadFault: boolean): string[] => [
  `violated at ${formatSeconds(atUs)}${hadFault ? '' : ', without any fault'}: ${guarantee}`,
  ...excerpt.split('\n').map(line => `    ${line}`)
]

/** Merges the faults, in `kabuki chaos` syntax, with the actors' logs in time order. */
export function timelineLines(
  strikes: readonly Strike[],
  logs: readonly LogLine[],
  steps: readonly StoryLine[] = []
): string[] {
  const omitted = strikes.length - strikesShownMax
  const faults = strikes.slice(-strikesShownMax).map(({ atUs, deed: fault }) => ({
    atUs,
    text: fault.action === 'heal' ? 'all faults end' : `fault: ${formatFault(fault)}`
  }))
  const stepLines = steps.map(({ atUs, text, isFault }) => ({
    atUs,
    text: wrapText(isFault ? `fault: ${text}` : text, stepWidth).replaceAll('\n', `\n${' '.repeat(13)}`)
  }))
  const lines = [...faults, ...logs, ...stepLines]
    .sort((a, b) => a.atUs - b.atUs)
    .map(({ atUs, text }) => `${formatSeconds(atUs).padStart(9)}  ${text}`)
  return omitted > 0 ? [`  (${omitted} earlier faults omitted)`, ...lines] : lines
}
