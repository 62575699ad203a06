// Formats the effects of a fault as text and as JSON. All times are relative to the fault.

import type { FaultAccount, Problem, Sentence } from '../../lib/dashboard/views/index.js'
import { brief, duration } from '../../lib/dashboard/views/index.js'
import { firstLines, folded, printableLine } from '../../lib/runtime/std/index.js'

const timeWidth = 10
const widthDefault = 80
const problemsShownMax = 5
/** A sentence is delayed this long, because similar events may still be merged into it. */
const heldUs = 1_000_000

/** Returns each sentence of a growing report once. */
export class StoryLines {
  readonly #told = new Set<string>()

  next({ sentences, fromUs, untilUs }: FaultAccount, isLast: boolean): string[] {
    const fresh = sentences.filter(one => (isLast || one.atUs < untilUs - heldUs) && !isVerdict(one) && !this.#told.has(keyOf(one)))
    for (const sentence of fresh) this.#told.add(keyOf(sentence))
    const width = (process.stdout.columns || widthDefault) - timeWidth - 2
    return fresh.map(({ atUs, text }) => {
      const lines = folded(printableLine(brief(text)), width).replaceAll('\n', `\n${' '.repeat(timeWidth + 2)}`)
      return `${(atUs === fromUs ? '0 ms' : duration(atUs - fromUs)).padStart(timeWidth)}  ${lines}`
    })
  }
}

const keyOf = ({ atUs, text }: Sentence): string => `${atUs} ${text}`

/**
 * Detects the event feed's own "healthy" sentence. We drop it in favour of `verdictLines`, which also takes active
 * faults into account.
 */
const isVerdict = ({ text }: Sentence): boolean => text.startsWith('Everything is healthy')

/** Reports a missing milestone only if the fault could have caused it. */
export function milestoneLines({ isHarm, mayElect, mayBeNoticed, fromUs, untilUs, noticedUs, leader, write }: FaultAccount): string[] {
  const after = (us: number): string => `after ${duration(us - fromUs)}`
  const lines: string[] = []
  if (isHarm && noticedUs !== undefined) lines.push(`noticed ${after(noticedUs)}`)
  else if (mayBeNoticed) lines.push('not noticed: there was no election, and no node or workload was marked')
  if (leader !== undefined) lines.push(`new leader ${after(leader.atUs)}: ${leader.address}`)
  else if (mayElect) lines.push('no new leader')
  const reason = write.failure === undefined ? '' : `: ${printableLine(write.failure)}`
  if (write.atUs !== undefined && write.isConcerned) lines.push(`first write ${after(write.atUs)}`)
  if (write.atUs === undefined && (write.isConcerned || reason !== ''))
    lines.push(`no write succeeded in ${duration(untilUs - fromUs)}${reason}`)
  return lines
}

export const lagLine = (lagMs: number): string => `this report is ${duration(Math.round(lagMs / 1000) * 1e6)} behind the cluster`

export function verdictLines({ fromUs, untilUs, wellUs, problems, earlierProblems }: FaultAccount, inForce: readonly string[]): string[] {
  const before = earlierProblems.length === 0 ? [] : ['problems that began before the fault:', ...problemLines(earlierProblems)]
  if (wellUs !== undefined)
    return [wellUs === fromUs ? 'the cluster stayed healthy' : `recovered after ${duration(wellUs - fromUs)}`, ...before]
  const lasting = inForce.map(id => `${id} is still active: \`kabuki chaos heal ${id}\` ends it`)
  return [
    `not recovered after ${duration(untilUs - fromUs)}:`,
    ...firstLines(lasting, problemsShownMax).map(line => `  ${line}`),
    ...problemLines(problems),
    ...before
  ]
}

function problemLines(problems: readonly Problem[]): string[] {
  const more = problems.length - problemsShownMax
  const shown = problems.slice(0, problemsShownMax).map(({ text }) => `  ${printableLine(brief(text))}`)
  return more > 0 ? [...shown, `  and ${more} more: \`kabuki status\` lists them`] : shown
}

export function storyJson(account: FaultAccount): object {
  const { fromUs, untilUs, noticedUs, leader, write, wellUs, sentences, problems, earlierProblems } = account
  const afterMs = (us: number | undefined): number | null => (us === undefined ? null : (us - fromUs) / 1000)
  return {
    noticedAfterMs: afterMs(noticedUs),
    newLeaderAfterMs: afterMs(leader?.atUs),
    newLeader: leader?.address ?? null,
    firstWriteAfterMs: afterMs(write.atUs),
    allWellAfterMs: afterMs(wellUs),
    waitedMs: afterMs(untilUs),
    story: sentences.filter(one => !isVerdict(one)).map(({ atUs, text }) => ({ afterMs: afterMs(atUs), text })),
    problems,
    earlierProblems
  }
}
