// Decides the result of each job and part, and formats the table. A part passes only if all of its jobs have passed.
//
// A gate fails only if kabuki got worse. A report depends on races, so it prints a share, and fails only if it could
// not run.

import { findShares } from '../shares.js'

export interface Attempt {
  readonly result: 'passed' | 'failed' | 'not run'
  readonly seconds: number
  readonly cpuSeconds?: number
  /** The prerequisites that were missing. */
  readonly missing?: readonly string[]
  /** Each says how many results match upstream. */
  readonly shares?: readonly string[]
  /** Only a failure needs its log. */
  readonly log?: string
  /** The commit and the version of Node. */
  readonly revision?: string
  readonly ended?: string
}

export interface NamedJob {
  readonly part: string
  readonly name: string
  /** Every other job is a gate. */
  readonly isReport?: boolean
}

/** Every attempt, by the name of its job, oldest first. */
export type Attempts = Readonly<Record<string, readonly Attempt[]>>

const unlessEmpty = (list: readonly string[]) => (list.length > 0 ? list : undefined)

/**
 * Reads the skips that test/support/runner/report.ts lists, and the lines of test/support/shares.ts. Skips that match
 * `maySkip` are covered in another way.
 */
export function judge(exitCode: number | null, output: string, maySkip?: RegExp): Omit<Attempt, 'seconds'> {
  const lists = [...output.matchAll(/^Skipped for missing prerequisites:\n((?:- .*\n)+)/gm)]
  const reasons = lists.flatMap(([, list]) => list.trimEnd().split('\n')).map(line => line.slice(2))
  const missing = unlessEmpty([...new Set(reasons)].filter(reason => maySkip?.test(reason) !== true))
  const shares = unlessEmpty(findShares(output))
  if (exitCode !== 0) return { result: 'failed', missing, shares }
  return { result: missing === undefined ? 'passed' : 'not run', missing, shares }
}

export function resultOf(jobs: readonly NamedJob[], attempts: Attempts): Attempt['result'] {
  const results = jobs.map(({ name }) => attempts[name]?.at(-1)?.result)
  if (results.includes('failed')) return 'failed'
  return results.every(result => result === 'passed') ? 'passed' : 'not run'
}

export function resultOfGates(jobs: readonly NamedJob[], attempts: Attempts): Attempt['result'] {
  const gates = jobs.filter(({ isReport }) => !isReport)
  return resultOf(gates, attempts)
}

/** Returns the missing prerequisites that the regular expression `maySkip` does not allow. */
export const unallowedSkips = (attempts: Attempts, maySkip = ''): string[] =>
  Object.values(attempts)
    .flatMap(all => all.at(-1)?.missing ?? [])
    .filter(reason => maySkip === '' || !new RegExp(maySkip).test(reason))

/** A part's jobs can have passed on different revisions. The oldest of them counts. */
function lastPassOf(jobs: readonly NamedJob[], attempts: Attempts): string | undefined {
  const passes = jobs.map(({ name }) => attempts[name]?.findLast(({ result }) => result === 'passed'))
  if (passes.includes(undefined)) return undefined
  return passes.sort((a, b) => a.ended.localeCompare(b.ended))[0].revision
}

export const formatSeconds = (seconds: number): string =>
  `${Math.floor(seconds / 60)}m${String(seconds % 60).padStart(2, '0')}s`

function formatRow([part, result, count, time, cpuTime, lastPass]: readonly string[]): string {
  const times = `${time.padStart(9)}${cpuTime.padStart(9)}`
  return `${part.padEnd(18)}${result.padEnd(8)}${count.padStart(8)}${times}   ${lastPass}`.trimEnd()
}

/** Returns a part's row, and below it a line for each share. */
function rowsOf(part: string, jobs: readonly NamedJob[], attempts: Attempts): string[] {
  const last = jobs.flatMap(({ name }) => attempts[name]?.at(-1) ?? [])
  const passed = last.filter(({ result }) => result === 'passed').length
  const total = (field: 'seconds' | 'cpuSeconds'): string =>
    formatSeconds(last.reduce((sum, attempt) => sum + (attempt[field] ?? 0), 0))
  const result = resultOf(jobs, attempts)
  const row = formatRow([
    part,
    result === 'passed' && jobs[0].isReport ? 'ran' : result,
    `${passed} of ${jobs.length}`,
    total('seconds'),
    total('cpuSeconds'),
    lastPassOf(jobs, attempts) ?? ''
  ])
  return [row, ...last.flatMap(({ shares = [] }) => shares.map(share => `  ${share}`))]
}

/** Lists the gates, then the reports, and then the failures and missing prerequisites. */
export function formatTable(jobs: readonly NamedJob[], attempts: Attempts): string {
  const hasRevisions = Object.values(attempts).some(all => all.some(({ revision }) => revision !== undefined))
  const { GATE, REPORT } = Object.groupBy(jobs, ({ isReport }) => (isReport ? 'REPORT' : 'GATE'))
  const sectionOf = (title: string, own: readonly NamedJob[] = []): string[] => {
    if (own.length === 0) return []
    const header = formatRow([title, 'RESULT', 'JOBS', 'TIME', 'CPU', hasRevisions ? 'LAST PASSED ON' : ''])
    const parts = Map.groupBy(own, ({ part }) => part)
    return [header, ...parts.entries().flatMap(([part, partJobs]) => rowsOf(part, partJobs, attempts))]
  }
  const notes = jobs.flatMap(({ name }) => notesOn(name, attempts[name] ?? []))
  return [sectionOf('GATE', GATE), sectionOf('REPORT', REPORT), notes]
    .filter(lines => lines.length > 0)
    .map(lines => lines.join('\n'))
    .join('\n\n')
}

/** A later pass does not remove a failure from the notes, because a commit between the two must explain it. */
function notesOn(name: string, attempts: readonly Attempt[]): string[] {
  const failures = attempts.filter(({ result }) => result === 'failed')
  const missing = attempts.at(-1)?.missing ?? []
  return [
    ...failures.map(({ revision, log }) => `${name} failed${revision ? ` on ${revision}` : ''}. See\n  ${log}`),
    ...missing.map(reason => `${name} lacks a prerequisite:\n  ${reason}`)
  ]
}
