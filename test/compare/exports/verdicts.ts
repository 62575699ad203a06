// Judges kabuki's outcome for one cluster. A result on which upstream's two runs disagree is not judged.

import type { Outcome } from './pod-observer.js'

export interface Verdict {
  /** This is a workload's name, or `last change`. */
  readonly subject: string
  readonly result: 'matches' | 'differs' | 'varies'
  /** This says whether the fault leaves the workload with another number of Ready pods. */
  readonly isLasting?: boolean
  readonly text: string
}

export const lastChange = 'last change'

const isClose = (seconds: number, upstream: number): boolean =>
  Math.abs(seconds - upstream) <= Math.max(10, 0.15 * upstream)

/** A workload that changed only in kabuki is judged too, but only if its number is wrong. */
export function judgeOutcome(ours: Outcome, [first, second]: readonly Outcome[]): Verdict[] {
  const changed = new Set([...first.changed, ...second.changed])
  const names = new Set([...changed, ...Object.keys(first.after), ...Object.keys(ours.after)])
  const workloads = [...names].sort().flatMap((subject): Verdict | [] => {
    const [own, one, other, before] = [ours.after, first.after, second.after, first.before].map(
      counts => counts[subject] ?? 0
    )
    if (!changed.has(subject) && own === one) return []
    const text = `${own} Ready, and ${one} and ${other} on upstream, of ${before}`
    return { subject, result: resultOf(one === other, own === one), isLasting: one !== before, text }
  })
  const [own, one, other] = [ours, first, second].map(({ lastChangeS }) => lastChangeS)
  const result = resultOf(isClose(one, other) && isClose(other, one), isClose(own, (one + other) / 2))
  return [...workloads, { subject: lastChange, result, text: `${own} s, and ${one} and ${other} s on upstream` }]
}

function resultOf(doRunsAgree: boolean, isMatch: boolean): Verdict['result'] {
  if (!doRunsAgree) return 'varies'
  return isMatch ? 'matches' : 'differs'
}
