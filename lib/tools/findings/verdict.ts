// Decides how a run ends.

import type { Finding } from './finding.js'

/** `error` means that there is no verdict. */
export type Verdict = 'passed' | 'failed' | 'error'

export interface Judgement {
  readonly result: Verdict
  /** The findings that the user has not accepted. */
  readonly findings: readonly Finding[]
  readonly accepted: readonly Finding[]
}

/** A finding is a verdict even if other parts of the run have none. A pass needs all of them. */
export const verdictOf = (findings: readonly Finding[], isUndecided: boolean): Verdict =>
  findings.length > 0 ? 'failed' : isUndecided ? 'error' : 'passed'

export function judge(all: readonly Finding[], acceptedIds: readonly string[], isUndecided: boolean): Judgement {
  const findings = all.filter(({ id }) => !acceptedIds.includes(id))
  return {
    result: verdictOf(findings, isUndecided),
    findings,
    accepted: all.filter(({ id }) => acceptedIds.includes(id))
  }
}

const exitCodes: Readonly<Record<Verdict, number>> = { passed: 0, failed: 1, error: 2 }

export const exitCodeOf = (verdict: Verdict): number => exitCodes[verdict]
