// Formats an explanation for a terminal, so that it fits one screen.

import { formatCount, toPrintableLine, wrapText } from '../../../runtime/std/index.js'
import type { Step } from './chain.js'
import type { Explanation } from './explanation.js'

export const screenLinesMax = 22
const waitingLinesMax = 12
export const timeWidth = 10
const secondsPerDay = 86_400

/** Formats the time of day in UTC, as Kubernetes' timestamps have it. */
export function formatTimeOfDay(timeMs: number): string {
  const seconds = Math.floor(timeMs / 1000) % secondsPerDay
  return [seconds / 3600, (seconds / 60) % 60, seconds % 60]
    .map(part => String(Math.floor(part)).padStart(2, '0'))
    .join(':')
}

type MomentFormat = (timeMs: number) => string

export const wrap = (text: string, width: number): string[] => wrapText(toPrintableLine(text), width).split('\n')

function linesOf({ timeMs, text, gap, endedMs }: Step, width: number, formatMoment: MomentFormat): string[] {
  const end = endedMs === undefined ? '' : ` This fault ended at ${formatMoment(endedMs)}.`
  const lines = wrap(`${text}${end}${gap === undefined ? '' : ` (${gap})`}`, width - timeWidth)
  return lines.map((line, index) => (index === 0 ? formatMoment(timeMs) : '').padEnd(timeWidth) + line)
}

/** Returns the steps that a reader needs: the important ones, those with a gap, and the change itself. */
export const shortChainOf = ({ steps }: Explanation): Step[] =>
  steps.filter((step, index) => step.isImportant || step.gap !== undefined || index === steps.length - 1)

/** Returns each wait with the faults and requests that led to it, unless an earlier line has already shown them. */
export function shortWaitsOf({
  steps,
  waiting
}: Explanation): { readonly text: string; readonly origins: readonly Step[] }[] {
  const keyOf = ({ timeMs, text }: Step): string => `${timeMs} ${text}`
  const shown = new Set(steps.map(keyOf))
  return waiting.map(wait => {
    const origins = wait.steps.filter(step => step.causes.length === 0 && !shown.has(keyOf(step)))
    for (const origin of origins) shown.add(keyOf(origin))
    return { text: wait.text, origins }
  })
}

/** When there is no room for all steps, those with the lowest rank are left out. */
function rankOf(step: Step, index: number, chain: readonly Step[]): number {
  if (index === chain.length - 1) return 4
  if (step.causes.length === 0) return 3
  if (step.gap !== undefined) return 2
  return step.reason === undefined ? 0 : 1
}

export const describeEmptyChain = ({ object }: Pick<Explanation, 'object'>): string =>
  /^[A-Z]|^store$/.test(object)
    ? 'The last change is older than the record.'
    : `No recorded fault has killed or paused ${object}.`

export interface FormatOptions {
  readonly width?: number
  readonly linesMax?: number
  readonly formatMoment?: MomentFormat
  /** Prints every step, even if they do not fit one screen. */
  readonly isComplete?: boolean | undefined
}

export function formatExplanation(explanation: Explanation, options: FormatOptions = {}): string {
  const { width = 80, linesMax = screenLinesMax, formatMoment = formatTimeOfDay, isComplete } = options
  const heading = explanation.note === undefined ? [] : wrap(explanation.note, width)
  const indented = (step: Step): string[] => linesOf(step, width - 2, formatMoment).map(line => `  ${line}`)
  const waiting = shortWaitsOf(explanation).flatMap(({ text, origins }) => [
    ...wrap(text, width),
    ...origins.flatMap(indented)
  ])
  const waitingLines =
    waiting.length <= waitingLinesMax ? waiting : [...waiting.slice(0, waitingLinesMax - 1), '`-o json` shows more.']
  const chain = shortChainOf(explanation)
  const steps = chain.map((step, index) => ({
    lines: linesOf(step, width, formatMoment),
    rank: rankOf(step, index, chain)
  }))
  const shown = new Set(steps)
  let lineCount = steps.reduce((sum, { lines }) => sum + lines.length, heading.length + waitingLines.length)
  for (const step of steps.toSorted((a, b) => a.rank - b.rank).slice(0, -1)) {
    if (isComplete === true || lineCount <= (shown.size === steps.length ? linesMax : linesMax - 1)) break
    shown.delete(step)
    lineCount -= step.lines.length
  }
  const omitted = steps.length - shown.size
  const note = omitted === 0 ? [] : [`${' '.repeat(timeWidth)}(\`-o json\` has ${formatCount(omitted, 'more step')}.)`]
  const stepLines = [...shown].flatMap(({ lines }) => lines)
  return [
    ...heading,
    ...(chain.length === 0 ? [describeEmptyChain(explanation)] : stepLines),
    ...note,
    ...waitingLines
  ].join('\n')
}
