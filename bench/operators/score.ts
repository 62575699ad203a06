// Compares the reports of an operator with its known bugs, and adds up a group of operators.
//
// Only findings count. Notes and unconfirmed alarms do not, and an operator that was not run has no verdict.

import type { Report } from '../../lib/testing/explore/analysis/index.js'
import type { Measurement } from '../scenario.js'
import type { Exploration } from './explore-checkout.js'
import type { Bug, Operator } from './operator.js'

export interface Outcome {
  readonly operator: Operator
  /** The list is empty if the operator was not run. */
  readonly explorations: readonly Exploration[]
}

type Finding = Report['findings'][number]

const isMatch = ({ pattern }: Bug, { id, title, differences, plan, change, otherPlans }: Finding): boolean =>
  pattern.test([id, title, ...differences, change ? `${change.id} ${change.text}` : plan?.id, ...otherPlans].join('\n'))
const findingsOf = ({ explorations }: Outcome): Finding[] =>
  explorations.flatMap(({ report }) => report?.findings ?? [])
const matchesOf = (outcome: Outcome, bug: Bug): Finding[] =>
  findingsOf(outcome).filter(finding => isMatch(bug, finding))
const hasVerdict = ({ report }: Exploration): boolean => report !== undefined && report.result !== 'error'
/** Both runs can report the same finding. */
const distinct = (findings: readonly Finding[]): Finding[] => [
  ...new Map(findings.map(finding => [finding.id, finding])).values()
]

function unmatchedOf(outcome: Outcome): Finding[] {
  const matched = new Set(outcome.operator.bugs.flatMap(bug => matchesOf(outcome, bug)).map(({ id }) => id))
  return distinct(findingsOf(outcome)).filter(({ id }) => !matched.has(id))
}

function describeExploration({ mode, report, cpuSeconds }: Exploration): string {
  if (report === undefined) return `${mode}: no verdict, because kabuki wrote no report. See ${mode}.log.`
  const { result, error, doubts, plans } = report
  const reasons = error === undefined ? doubts : [error.message, error.advice].filter(text => text !== '')
  const verdict = result === 'error' ? `no verdict (${reasons.join('; ')})` : result
  const ran = plans.filter(({ outcome }) => outcome !== 'not-played').length
  return `${mode}: ${verdict}, ${ran} of ${plans.length} plans, ${Math.round(cpuSeconds)} s of CPU time`
}

export function describeOutcome(outcome: Outcome): string[] {
  const { repository, commit, bugs } = outcome.operator
  return [
    ...outcome.explorations.map(describeExploration),
    ...bugs.flatMap(bug => {
      const matches = distinct(matchesOf(outcome, bug))
      const url = `https://github.com/${repository}/${bug.issue === undefined ? `tree/${commit}` : `issues/${bug.issue}`}`
      return [
        `${matches.length > 0 ? 'found' : 'missed'}: ${bug.summary} ${url}`,
        ...matches.map(({ id }) => `  as ${id}`)
      ]
    }),
    ...unmatchedOf(outcome).map(({ id, title }) => `to review: ${title} (${id})`)
  ]
}

export function summarize(group: string, outcomes: readonly Outcome[]): Measurement[] {
  const ran = outcomes.filter(({ explorations }) => explorations.length > 0)
  const row = (name: string, unit: string, value: number): Measurement => ({ name: `${group}: ${name}`, unit, value })
  const notRun = row('operators not run', `of ${outcomes.length}`, outcomes.length - ran.length)
  if (ran.length === 0) return outcomes.length === 0 ? [] : [notRun]
  const explorations = ran.flatMap(outcome => outcome.explorations)
  const verdicts = (mode: Exploration['mode']): number =>
    explorations.filter(item => item.mode === mode && hasVerdict(item)).length
  const found = ran.flatMap(outcome => outcome.operator.bugs.map(bug => matchesOf(outcome, bug).length > 0))
  const cpuSeconds = explorations.reduce((sum, item) => sum + item.cpuSeconds, 0)
  return [
    notRun,
    row('verdicts with faults', `of ${ran.length}`, verdicts('faults')),
    row('verdicts with --fields', `of ${ran.length}`, verdicts('fields')),
    ...(found.length > 0 ? [row('bugs found', `of ${found.length}`, found.filter(Boolean).length)] : []),
    row(
      'findings to review',
      `of ${ran.flatMap(outcome => distinct(findingsOf(outcome))).length}`,
      ran.flatMap(unmatchedOf).length
    ),
    row('CPU time of the machine', 's', cpuSeconds)
  ]
}
