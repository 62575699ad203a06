// Formats the effects of a fault as text and as JSON. All times are relative to the fault. The text shows the
// cluster's time, and the JSON has real time too.

import { foldOverloadedPods, type Problem, selectProblems } from '../../lib/kubernetes/health/index.js'
import type { FaultImpact, Sentence } from '../../lib/observability/history/story/index.js'
import { abbreviateLongWords, formatDurationUs } from '../../lib/observability/history/story/index.js'
import { firstLines, toPrintableLine } from '../../lib/runtime/std/index.js'
import { wrapHints } from '../npx-prefix.js'

const timeWidth = 10
const widthDefault = 80
const problemsShownMax = 5
/** A sentence is delayed this long, because similar events may still be merged into it. */
const mergeDelayUs = 1_000_000

const formatElapsed = ({ time, fromUs }: FaultImpact, us: number): string =>
  formatDurationUs(time.elapsedUs(fromUs, us))

/** Returns each sentence of a growing report once. */
export class FaultReportLines {
  readonly #printed = new Set<string>()

  next(impact: FaultImpact, isLast: boolean): string[] {
    const { sentences, fromUs, untilUs } = impact
    const fresh = sentences.filter(
      sentence => (isLast || sentence.atUs < untilUs - mergeDelayUs) && !this.#printed.has(keyOf(sentence))
    )
    for (const sentence of fresh) this.#printed.add(keyOf(sentence))
    const width = (process.stdout.columns || widthDefault) - timeWidth - 2
    return fresh.map(({ atUs, text }) => {
      const lines = wrapHints(toPrintableLine(abbreviateLongWords(text)), width).replaceAll(
        '\n',
        `\n${' '.repeat(timeWidth + 2)}`
      )
      return `${(atUs === fromUs ? '0 ms' : formatElapsed(impact, atUs)).padStart(timeWidth)}  ${lines}`
    })
  }
}

const keyOf = ({ atUs, text }: Sentence): string => `${atUs} ${text}`

/**
 * Formats the times until the fault was noticed, a new leader was elected and a write succeeded. A milestone that was
 * not reached is mentioned only if it is relevant to the fault.
 */
export function milestoneLines(impact: FaultImpact): string[] {
  const { isHarm, mayElect, mayBeNoticed, hasReactions, untilUs, noticedUs, leader, write } = impact
  const after = (us: number): string => `after ${formatElapsed(impact, us)}`
  const lines: string[] = []
  if (isHarm && noticedUs !== undefined) lines.push(`noticed ${after(noticedUs)}`)
  else if (mayBeNoticed && hasReactions) lines.push('not noticed: the record gives other causes for what changed')
  else if (mayBeNoticed) lines.push('not noticed: no election ran, and no node or workload was marked unhealthy')
  if (leader !== undefined) lines.push(`new leader ${after(leader.atUs)}: ${leader.address}`)
  else if (mayElect) lines.push('no new leader')
  const reason = write.failure === undefined ? '' : `: ${toPrintableLine(write.failure)}`
  if (write.atUs !== undefined && write.isAffected) lines.push(`first write ${after(write.atUs)}`)
  if (write.atUs === undefined && (write.isAffected || reason !== ''))
    lines.push(`no write succeeded in ${formatElapsed(impact, untilUs)}${reason}`)
  return lines
}

export const lagLine = (lagMs: number): string =>
  `this report is ${formatDurationUs(Math.round(lagMs / 1000) * 1e6)} behind the cluster`

export function verdictLines(impact: FaultImpact, activeIds: readonly string[]): string[] {
  const { fromUs, untilUs, recoveredUs, problems, earlierProblems } = impact
  const before =
    earlierProblems.length === 0 ? [] : ['problems that began before the fault:', ...problemLines(earlierProblems)]
  if (recoveredUs !== undefined)
    return [
      recoveredUs === fromUs ? 'the cluster stayed healthy' : `recovered after ${formatElapsed(impact, recoveredUs)}`,
      ...before
    ]
  const activeLines = activeIds.map(id => `${id} is still active: \`kabuki chaos heal ${id}\` ends it`)
  return [
    `not recovered after ${formatElapsed(impact, untilUs)}:`,
    ...firstLines(activeLines, problemsShownMax).map(line => `  ${line}`),
    ...problemLines(problems),
    ...before
  ]
}

function problemLines(all: readonly Problem[]): string[] {
  const problems = foldOverloadedPods(all)
  const more = problems.length - problemsShownMax
  const shown = selectProblems(problems, problemsShownMax).map(
    ({ text }) => `  ${toPrintableLine(abbreviateLongWords(text))}`
  )
  return more > 0 ? [...shown, `  and ${more} more: \`kabuki status\` lists them`] : shown
}

export function faultReportJson(account: FaultImpact): object {
  const { fromUs, untilUs, noticedUs, leader, write, recoveredUs, sentences, problems, earlierProblems } = account
  const afterMs = (us: number | undefined): number | null => (us === undefined ? null : (us - fromUs) / 1000)
  const clusterAfterMs = (us: number | undefined): number | null =>
    us === undefined ? null : account.time.elapsedUs(fromUs, us) / 1000
  return {
    noticedAfterMs: afterMs(noticedUs),
    newLeaderAfterMs: afterMs(leader?.atUs),
    newLeader: leader?.address ?? null,
    firstWriteAfterMs: afterMs(write.atUs),
    allWellAfterMs: afterMs(recoveredUs),
    waitedMs: afterMs(untilUs),
    clusterNoticedAfterMs: clusterAfterMs(noticedUs),
    clusterNewLeaderAfterMs: clusterAfterMs(leader?.atUs),
    clusterFirstWriteAfterMs: clusterAfterMs(write.atUs),
    clusterAllWellAfterMs: clusterAfterMs(recoveredUs),
    clusterWaitedMs: clusterAfterMs(untilUs),
    story: sentences.map(({ atUs, text }) => ({ afterMs: afterMs(atUs), clusterAfterMs: clusterAfterMs(atUs), text })),
    problems,
    earlierProblems
  }
}
